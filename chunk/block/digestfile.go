package block

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/minitrue/minitrue/chunk/block/file"
	"github.com/minitrue/minitrue/chunk/disk"
)

// DigestsFile has the digests of a block, so that a start need not read all samples. It is derived,
// and may be missing.
//
//	┌──────────┬──────┬────────────────────────────────────────────────────────┬────────┐
//	 MTDIGES1 │ ULID │ (i64 window, u16 partition, 16 bytes of digest) × many │ CRC-32C│
//	──────────┴──────┴────────────────────────────────────────────────────────┴────────┘
//
// Numbers are big endian. The checksum covers everything before it.
const DigestsFile = "digests"

const digestMagic = "MTDIGES1"

// digestWorth is how many samples for each digest justify the file. With fewer, reading the samples
// again is as fast.
const digestWorth = 100

// Digests returns the digests of the block's samples. If neither the cache nor the file has them,
// it reads the whole block, and pauses as package throttle says.
func (b *Block) Digests(ctx context.Context) (Digests, error) {
	d, err := b.cache.get(&b.digests, func() (*decoded, error) {
		if raw, ok := b.readDigests(); ok {
			return &decoded{page: raw}, nil
		}
		m := digestMaker{b: b}
		if err := m.run(ctx); err != nil {
			return nil, err
		}
		b.storeDigests(m.raw)
		return &decoded{page: m.raw}, nil
	})
	if err != nil {
		return Digests{}, err
	}
	return Digests{d.page}, nil
}

// SetDigests stores digests that the caller has computed, so that the block need not read its
// samples.
func (b *Block) SetDigests(d Digests) {
	_, _ = b.cache.get(&b.digests, func() (*decoded, error) { // the function returns no error
		b.storeDigests(d.raw)
		return &decoded{page: d.raw}, nil
	})
}

// HasDigests reports whether Digests can answer without reading samples.
func (b *Block) HasDigests() bool {
	if b.digests.value.Load() != nil {
		return true
	}
	_, err := os.Stat(filepath.Join(b.dir, DigestsFile))
	return err == nil
}

// readDigests reads the file. It returns false if the file is missing or damaged.
func (b *Block) readDigests() (raw []byte, ok bool) {
	data, err := os.ReadFile(filepath.Join(b.dir, DigestsFile))
	if err != nil {
		return nil, false
	}
	raw, err = decodeDigests(data, b.meta.ULID)
	if err != nil {
		b.log.Warn("The digests of a block are damaged and are made anew.", "block", b.meta.ULID, "err", err)
	}
	return raw, err == nil
}

func encodeDigests(raw []byte, id [16]byte) []byte {
	data := make([]byte, 0, len(digestMagic)+16+len(raw)+4)
	data = append(append(append(data, digestMagic...), id[:]...), raw...)
	return binary.BigEndian.AppendUint32(data, crc32.Checksum(data, file.Castagnoli))
}

func decodeDigests(data []byte, id [16]byte) ([]byte, error) {
	const head, tail = len(digestMagic) + 16, 4
	if len(data) < head+tail || string(data[:len(digestMagic)]) != digestMagic || (len(data)-head-tail)%digestSize != 0 {
		return nil, fmt.Errorf("%d bytes are no digests of version %s", len(data), digestMagic)
	}
	end := len(data) - tail
	if crc32.Checksum(data[:end], file.Castagnoli) != binary.BigEndian.Uint32(data[end:]) {
		return nil, errors.New("checksum mismatch")
	}
	if [16]byte(data[len(digestMagic):head]) != id {
		return nil, errors.New("they belong to another block")
	}
	return data[head:end:end], nil
}

// storeDigests writes the file, if it is worth its room.
func (b *Block) storeDigests(raw []byte) {
	if b.ro || !b.Stub() && b.meta.Samples < digestWorth*uint64(len(raw)/digestSize) {
		return
	}
	if err := disk.WriteFile(b.fs, filepath.Join(b.dir, DigestsFile), encodeDigests(raw, b.meta.ULID)); err != nil {
		b.log.Warn("The digests of a block cannot be stored.", "block", b.meta.ULID, "err", err)
	}
}
