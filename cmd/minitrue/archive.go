package main

import (
	"cmp"
	"errors"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/minitrue/minitrue/chunk/pack"
	"github.com/minitrue/minitrue/shard/archive"
)

// archiveFlags are the flags for old samples in a bucket.
type archiveFlags struct {
	BucketAfter, BucketCache string

	bucketAfter time.Duration
	bucketCache int64
}

func (f *archiveFlags) register(s *pflag.FlagSet) {
	s.StringVar(&f.BucketAfter, "bucket-after", "", "the age at which samples move to the bucket that the section archive in --config names (default: 30d)")
	s.StringVar(&f.BucketCache, "bucket-cache", "1GB", "how much room on the disk samples from that bucket may take")
}

func (f *flags) settleBucketAfter() (err error) {
	if f.config.Archive == nil {
		return check(f.BucketAfter == "", "there is no bucket: add the section archive to the file of --config")
	}
	if f.retentionSize > 0 {
		return errors.New("--retention-size would remove the samples in the bucket first: use --retention")
	}
	if f.bucketAfter, err = age(cmp.Or(f.BucketAfter, "30d")); err != nil {
		return err
	}
	return check(f.bucketAfter >= 24*time.Hour, "%s is less than 1d", f.BucketAfter)
}

func (f *flags) settleBucketCache() (err error) {
	if f.bucketCache, err = size(f.BucketCache); err != nil {
		return err
	}
	return check(f.bucketCache >= 64<<20, "%s is less than 64MB", f.BucketCache)
}

// archive returns the options for the bucket, or nil if this node has none.
func (f *flags) archive(log *slog.Logger, reg prometheus.Registerer) *archive.Options {
	c := f.config.Archive
	if c == nil || !f.ingests() {
		return nil
	}
	dir, bucket := filepath.Join(f.DataDir, "archive"), &archive.Bucket{Open: c.Open}
	return &archive.Options{
		Dir: dir, Bucket: bucket, After: f.bucketAfter, Every: time.Duration(c.Every), Keep: time.Duration(c.KeepUnused), Logger: log, Registerer: reg,
		Packs: pack.NewReader(bucket.Get, pack.Options{Dir: filepath.Join(dir, "cache"), DiskBytes: f.bucketCache, MemoryBytes: f.cacheMemory / 2, Registerer: reg}),
	}
}
