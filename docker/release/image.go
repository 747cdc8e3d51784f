package main

import (
	"archive/tar"
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

const user = 65532

// writeImages writes a file for `docker load` for each architecture. It also writes an OCI layout
// with all architectures, for a registry.
func (r release) writeImages() error {
	tag, err := name.NewTag("minitrue/minitrue:" + r.version)
	if err != nil {
		return err
	}
	var all v1.ImageIndex = empty.Index
	for _, arch := range []string{"amd64", "arm64"} {
		image, err := r.image(arch)
		if errors.Is(err, os.ErrNotExist) { // it is not among the platforms
			continue
		}
		if err == nil {
			err = tarball.WriteToFile(r.prefix+"-image-"+arch+".tar", tag, image)
		}
		if err != nil {
			return fmt.Errorf("image for %s: %w", arch, err)
		}
		all = mutate.AppendManifests(all, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}}})
	}
	_, err = layout.Write(r.prefix+"-oci", mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: all}))
	return err
}

// image has the same content and settings as that of docker/Dockerfile.
func (r release) image(arch string) (v1.Image, error) {
	files, err := r.files(r.prefix + "-linux-" + arch)
	if err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files)), nil },
		tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	base, err = mutate.ConfigFile(base, &v1.ConfigFile{
		OS: "linux", Architecture: arch, Created: v1.Time{Time: r.time}, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			User:         fmt.Sprintf("%d:%[1]d", user),
			Env:          []string{"PATH=/usr/bin"},
			Entrypoint:   []string{"/usr/bin/minitrue", "--listen", "0.0.0.0", "--data-dir", "/data"},
			Volumes:      map[string]struct{}{"/data": {}},
			ExposedPorts: map[string]struct{}{"8080/tcp": {}, "1883/tcp": {}, "9000/tcp": {}},
			Labels:       map[string]string{"org.opencontainers.image.version": r.version, "org.opencontainers.image.licenses": "Apache-2.0"},
			Healthcheck: &v1.HealthConfig{
				Test: []string{"CMD", "/usr/bin/minitruectl", "health"}, Interval: 10 * time.Second, Timeout: 5 * time.Second, StartPeriod: time.Minute,
			},
		},
	})
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(base, layer)
}

// files returns the content of an image, as tar.
func (r release) files(programs string) (_ []byte, err error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	add := func(path string, mode int64, owner int, content []byte) {
		err = errors.Join(err, w.WriteHeader(&tar.Header{Name: path, Mode: mode, Uid: owner, Gid: owner, Size: int64(len(content)), ModTime: r.time}))
		_, _ = w.Write(content) // Close returns the error
	}
	for dir := range strings.FieldsSeq("etc/ etc/ssl/ etc/ssl/certs/ usr/ usr/bin/") {
		add(dir, 0o755, 0, nil)
	}
	add("data/", 0o750, user, nil) // a new volume takes the owner of the folder that it covers
	add("tmp/", 0o1777, 0, nil)
	add("etc/ssl/certs/ca-certificates.crt", 0o644, 0, authorities())
	for _, program := range []string{"minitrue", "minitruectl"} {
		content, err := os.ReadFile(filepath.Join(programs, program))
		if err != nil {
			return nil, err
		}
		add("usr/bin/"+program, 0o755, 0, content)
	}
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

// authorities returns the certificates that Mozilla trusts without conditions. They come from a
// module, because those of the machine would differ between builds.
func authorities() (text []byte) {
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}
