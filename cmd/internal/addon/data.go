package addon

import (
	"context"
	"errors"
	"net/http"
	"os"

	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/cmd/internal/backup"
)

// Live is the data folder of the node.
const Live = "/data/live"

const (
	saved     = "/data/saved"
	tokenFile = "/data/token" // lets Save log in; each start makes a new one
)

// Begin makes the saved data live, unless a node was killed and has left newer data.
func Begin(token string) error {
	if _, err := os.Stat(Live); errors.Is(err, os.ErrNotExist) {
		if err := os.Rename(saved, Live); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return errors.Join(os.WriteFile(tokenFile, []byte(token), 0o600), disk.OS.SyncDir("/data"))
}

// End saves the data of the stopped node.
func End() error { return replaceSaved(Live) }

// Save saves a snapshot of the running node. It takes little room, because it links the blocks.
func Save(ctx context.Context) error {
	token, err := os.ReadFile(tokenFile)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://127.0.0.1:8080/api/v1/admin/tsdb/snapshot", nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+string(token))
	return backup.WithSnapshot(Live, func() (string, error) {
		var snapshot struct{ Name string }
		err := ask(http.DefaultClient, req, &snapshot)
		return snapshot.Name, err
	}, replaceSaved)
}

func replaceSaved(by string) error {
	if _, err := os.Stat(by); err != nil {
		return nil // the node has never started
	}
	if err := os.RemoveAll(saved); err != nil {
		return err
	}
	return errors.Join(os.Rename(by, saved), disk.OS.SyncDir("/data"))
}
