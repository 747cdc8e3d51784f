//go:build !gcs

package bucket

import (
	"errors"

	"github.com/thanos-io/objstore"
)

// openGCS is left out of a plain build. Google's client would be two thirds of what a build takes.
func openGCS([]byte) (objstore.Bucket, error) {
	return nil, errors.New("type GCS: this program was built without it: take that of a release, or build it by " +
		"go build -tags gcs")
}
