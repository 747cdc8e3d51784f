//go:build gcs

package bucket

import (
	"context"

	"github.com/go-kit/log"
	"github.com/thanos-io/objstore"
	"github.com/thanos-io/objstore/providers/gcs"
)

func openGCS(config []byte) (objstore.Bucket, error) {
	return gcs.NewBucket(context.Background(), log.NewNopLogger(), config, component, nil)
}
