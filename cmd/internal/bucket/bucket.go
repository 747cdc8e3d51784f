package bucket

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/go-kit/log"
	"github.com/thanos-io/objstore"
	"github.com/thanos-io/objstore/providers/azure"
	"github.com/thanos-io/objstore/providers/filesystem"
	"github.com/thanos-io/objstore/providers/s3"
	"gopkg.in/yaml.v2"
)

const component = "minitrue"

// Open opens a bucket. Without config, place is a folder. Otherwise config is the path of an
// objstore configuration, and place is a prefix in that bucket; it may be "".
func Open(place, config string) (objstore.Bucket, error) {
	if config == "" {
		if place == "" {
			return nil, errors.New("no bucket: give a folder, or an objstore configuration by --config")
		}
		if scheme, rest, ok := strings.Cut(place, "://"); ok {
			if scheme != "file" {
				return nil, fmt.Errorf("bucket %s: name the bucket, its endpoint and its keys in a file, and give that by --config; --to and --from are then a prefix in it", place)
			}
			place = rest
		}
		return openFolder(place)
	}
	raw, err := os.ReadFile(config)
	if err != nil {
		return nil, fmt.Errorf("bucket configuration: %w", err)
	}
	var s Storage
	if err := yaml.UnmarshalStrict(raw, &s); err != nil {
		return nil, fmt.Errorf("bucket configuration %s: %w", config, err)
	}
	b, err := s.open(place)
	if err != nil {
		return nil, fmt.Errorf("bucket configuration %s: %w", config, err)
	}
	return b, nil
}

// Storage describes a bucket in the format of Thanos, Cortex and Mimir.
type Storage struct {
	Type   string         `yaml:"type"`             // S3, GCS, AZURE or FILESYSTEM
	Config map[string]any `yaml:"config"`           // for S3: bucket, endpoint, access_key and secret_key
	Prefix string         `yaml:"prefix,omitempty"` // the beginning of all names in the bucket
}

// check looks for mistakes without using the network.
func (s Storage) check() error {
	switch strings.ToUpper(s.Type) {
	case "GCS", "AZURE": // their clients connect at once
		return nil
	}
	b, err := s.open("")
	if err != nil {
		return err
	}
	return b.Close()
}

// open opens a prefix in the bucket.
func (s Storage) open(prefix string) (b objstore.Bucket, err error) {
	kind, config := strings.ToUpper(s.Type), map[string]any{}
	if kind == "S3" {
		config["part_size"] = 16 << 20 // an upload holds a part in memory; the usual size is 64 MiB
	}
	maps.Copy(config, s.Config)
	inner, err := yaml.Marshal(config)
	if err != nil {
		return nil, err
	}
	switch kind {
	case "S3":
		b, err = s3.NewBucket(log.NewNopLogger(), inner, component, nil)
	case "GCS":
		b, err = openGCS(inner)
	case "AZURE":
		b, err = azure.NewBucket(log.NewNopLogger(), inner, component, nil)
	case "FILESYSTEM":
		var f filesystem.Config
		if err := yaml.UnmarshalStrict(inner, &f); err != nil {
			return nil, err
		}
		b, err = openFolder(f.Directory)
	default:
		return nil, fmt.Errorf("type %q: it is one of S3, GCS, AZURE and FILESYSTEM", s.Type)
	}
	if err != nil {
		return nil, err
	}
	return objstore.NewPrefixedBucket(objstore.NewPrefixedBucket(b, s.Prefix), prefix), nil
}

func openFolder(dir string) (objstore.Bucket, error) {
	if dir == "" {
		return nil, errors.New("the path of the bucket's folder is empty")
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	b, err := filesystem.NewBucket(abs)
	if err != nil {
		return nil, err
	}
	return &folder{Bucket: b, root: abs}, nil
}
