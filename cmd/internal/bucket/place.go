package bucket

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/thanos-io/objstore"
)

// Place is a folder or a bucket in the file of --config.
type Place struct {
	To     string   `yaml:"to,omitempty"`     // a folder, or a prefix in the bucket
	Bucket *Storage `yaml:"bucket,omitempty"` // object storage, in the form that Thanos uses
}

// Check returns an error that says what is wrong. It does not touch the bucket.
func (p Place) Check() error {
	if p.Bucket != nil {
		return p.Bucket.check()
	}
	if !filepath.IsAbs(p.To) {
		return fmt.Errorf("to: %q is not the whole path of a folder, such as /mnt/minitrue; object storage goes under bucket", p.To)
	}
	return nil
}

// Open opens the place. The caller closes it.
func (p Place) Open() (objstore.Bucket, error) {
	if p.Bucket == nil {
		return openFolder(p.To)
	}
	return p.Bucket.open(p.To)
}

// URI returns the address by which other programs find the place, such as s3://lake/samples.
func (p Place) URI() string {
	if p.Bucket == nil {
		return "file://" + path.Join("/", filepath.ToSlash(p.To))
	}
	c, below := p.Bucket.Config, strings.TrimSuffix(path.Join("/", p.Bucket.Prefix, p.To), "/")
	switch strings.ToUpper(p.Bucket.Type) {
	case "S3":
		return fmt.Sprintf("s3://%v%s", c["bucket"], below)
	case "GCS":
		return fmt.Sprintf("gs://%v%s", c["bucket"], below)
	case "AZURE":
		return fmt.Sprintf("abfss://%v@%v.dfs.core.windows.net%s", c["container"], c["storage_account"], below)
	}
	dir, _ := filepath.Abs(fmt.Sprint(c["directory"]))
	return Place{To: dir + below}.URI()
}

// Hidden returns the place without its keys.
func (p Place) Hidden() Place { return Place{To: p.URI()} }
