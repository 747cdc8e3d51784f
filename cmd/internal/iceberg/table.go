package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/thanos-io/objstore"

	"github.com/minitrue/minitrue/chunk/series"
)

// grace is how long the files of a replaced version stay, for readers that still use it.
const grace = 48 * time.Hour

var (
	errForeign   = errors.New("another cluster or program has written this table: remove it, or choose another place")
	metadataName = regexp.MustCompile(`metadata/(v\d+\.metadata\.json|\w{26}-(files|list)\.avro)$`)
)

// table is the table in a bucket.
type table struct {
	bucket  objstore.Bucket
	uri     string
	cluster string // UUID; it is also that of the table
	version        // the newest one; number 0 means none
}

// version is a state of the table.
type version struct {
	number         int64
	written        time.Time
	manifest, list string // names in the bucket
	files          []dataFile
}

func versionName(number int64) string { return fmt.Sprintf("metadata/v%d.metadata.json", number) }

// load reads the newest version.
func (t *table) load(ctx context.Context) error {
	var newest, number int64
	err := t.bucket.Iter(ctx, "metadata/", func(name string) error {
		if _, err := fmt.Sscanf(name, "metadata/v%d.metadata.json", &number); err == nil {
			newest = max(newest, number)
		}
		return nil
	})
	if err == nil && newest > 0 {
		t.version, err = t.read(ctx, newest)
	}
	return err
}

func (t *table) read(ctx context.Context, number int64) (v version, err error) {
	var m struct {
		UUID      string `json:"table-uuid"`
		Written   int64  `json:"last-updated-ms"`
		Snapshots []struct {
			List string `json:"manifest-list"`
		}
	}
	raw, err := t.get(ctx, versionName(number))
	if err := cmp.Or(err, json.Unmarshal(raw, &m)); err != nil {
		return v, err
	}
	// A new, empty cluster must not empty the table of the one before.
	if m.UUID != t.cluster || len(m.Snapshots) != 1 {
		return v, errForeign
	}
	v = version{number: number, written: time.UnixMilli(m.Written), list: metadataName.FindString(m.Snapshots[0].List)}
	v.manifest = strings.Replace(v.list, "-list", "-files", 1)
	if raw, err = t.get(ctx, v.manifest); err == nil {
		v.files, err = decodeManifest(raw)
	}
	return v, err
}

func (t *table) get(ctx context.Context, name string) ([]byte, error) {
	r, err := t.bucket.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, 256<<20))
}

// replace sets the files of a day for the next version.
func (t *table) replace(day int64, files []dataFile) {
	t.files = slices.DeleteFunc(t.files, func(f dataFile) bool { return f.day == day })
	for _, f := range files {
		f.version = t.number + 1
		t.files = append(t.files, f)
	}
}

// digest returns the digest of the days [from, to).
func (t *table) digest(from, to int64) (sum series.Digest) {
	for i, f := range t.files {
		if from <= f.day && f.day < to && (i == 0 || t.files[i-1].day != f.day) { // files of a day are neighbours
			sum = sum.Plus(f.digest())
		}
	}
	return sum
}

// commit writes the next version. Each object refers only to objects that were written before it.
func (t *table) commit(ctx context.Context, now time.Time) error {
	id := "metadata/" + ulid.Make().String()
	t.version = version{t.number + 1, now, id + "-files.avro", id + "-list.avro", t.files}
	manifest, list, err := encodeManifest(t.uri, t.manifest, t.number, t.files)
	m := object{
		"table-uuid": t.cluster, "location": t.uri, "last-updated-ms": now.UnixMilli(),
		"last-sequence-number": t.number, "current-snapshot-id": t.number,
		// Spark's vectorized reader knows only some of Parquet's encodings.
		"properties": object{"read.parquet.vectorization.enabled": "false"},
		"snapshots": []object{{
			"snapshot-id": t.number, "sequence-number": t.number, "timestamp-ms": now.UnixMilli(), "schema-id": 0,
			"manifest-list": t.uri + "/" + t.list, "summary": object{"operation": "overwrite"},
		}},
	}
	if err := cmp.Or(err, json.Unmarshal(fixed, &m)); err != nil {
		return err
	}
	metadata, err := json.Marshal(m)
	names := []string{t.manifest, t.list, versionName(t.number)}
	for i, content := range [][]byte{manifest, list, metadata} {
		if err == nil {
			err = t.bucket.Upload(ctx, names[i], bytes.NewReader(content))
		}
	}
	if err != nil {
		return err
	}
	return t.hint(ctx)
}

func (t *table) hint(ctx context.Context) error {
	return t.bucket.Upload(ctx, "metadata/version-hint.text", strings.NewReader(fmt.Sprint(t.number)))
}

// tidy removes old objects that no recent version needs. It leaves objects of others alone.
func (t *table) tidy(ctx context.Context, now time.Time) error {
	needed, err := map[string]bool{}, t.hint(ctx) // a crash may have left the old hint
	for v := t.version; err == nil; v, err = t.read(ctx, v.number-1) {
		needed[versionName(v.number)], needed[v.manifest], needed[v.list] = true, true, true
		for _, f := range v.files {
			needed[f.name] = true
		}
		if v.number == 1 || now.Sub(v.written) > grace {
			break
		}
	}
	if err != nil {
		return err
	}
	remove := func(name string) error {
		if needed[name] || dataName.FindString(name) != name && metadataName.FindString(name) != name {
			return nil
		}
		a, err := t.bucket.Attributes(ctx, name)
		if err != nil || now.Sub(a.LastModified) < grace {
			return err
		}
		return t.bucket.Delete(ctx, name)
	}
	return errors.Join(t.bucket.Iter(ctx, "metadata/", remove), t.bucket.Iter(ctx, "data/", remove, objstore.WithRecursiveIter()))
}
