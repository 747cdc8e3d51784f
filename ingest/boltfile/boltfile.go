// Package boltfile opens the small bbolt files of a node. They have MQTT sessions and a list of the
// messages that came in, but no samples. So a node starts although one is damaged or the disk is full.
package boltfile

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/minitrue/minitrue/chunk/disk"
)

// Open opens a file, or makes it, and calls load to read it. It renames a damaged file and begins
// a new one: then fresh is true, and what load has read does not count.
//
// A full disk has no room for a new file. Then [disk.Full] holds for the error, and nothing is left
// behind: the caller goes on without a file and tries again later.
func Open(path string, log *slog.Logger, load func(*bolt.Tx) error) (db *bolt.DB, fresh bool, err error) {
	db, err = open(path, load)
	if err == nil || disk.Full(err) {
		return db, false, err
	}
	aside := fmt.Sprintf("%s.damaged-%d", path, time.Now().Unix())
	log.Warn("a file is damaged: it is set aside, and a new one begins", "file", path, "aside", aside, "err", err)
	if err := os.Rename(path, aside); err != nil {
		return nil, false, fmt.Errorf("set aside a damaged file: %w", err)
	}
	db, err = open(path, load)
	return db, true, err
}

// open turns a panic of the library, as some damage causes it, into an error.
func open(path string, load func(*bolt.Tx) error) (db *bolt.DB, err error) {
	_, missing := os.Lstat(path)
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
		if err != nil && db != nil {
			_ = db.Close()
			db = nil
		}
		if errors.Is(missing, fs.ErrNotExist) && disk.Full(err) {
			_ = os.Remove(path) // half a file would pass for a damaged one
		}
	}()
	if db, err = bolt.Open(path, 0o600, &bolt.Options{Timeout: 5 * time.Second, NoFreelistSync: true, FreelistType: bolt.FreelistMapType}); err != nil {
		return nil, err
	}
	return db, db.View(load)
}

// Each calls f for all records of a bucket. A bucket that does not exist has none.
func Each(tx *bolt.Tx, bucket []byte, f func(key, value []byte) error) error {
	b := tx.Bucket(bucket)
	if b == nil {
		return nil
	}
	return b.ForEach(f)
}
