package upgrade

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/minitrue/minitrue/chunk/disk"
	"github.com/minitrue/minitrue/cmd/internal/version"
)

// File is the name of the file with the format.
const File = "format.json"

// stamp is the content of the file.
type stamp struct {
	Format  int    `json:"format"`
	Release string `json:"release"`
}

// Step converts a folder to the next format.
type Step struct {
	What    string                 // for people: what changes
	Back    string                 // for people: how to go back to the release before
	convert func(dir string) error // idempotent, because a crash may interrupt it
}

// steps returns all steps. Step i converts format i.
func steps() []Step {
	return []Step{{
		What:    "other users of this machine can no longer read the data; samples stay as they are",
		Back:    "start the older release with the same folder",
		convert: makePrivate,
	}}
}

// Plan is the work that a folder needs.
type Plan struct {
	Steps []Step
	dir   string
	found stamp
}

// Look returns the plan for a folder, and changes nothing. The folder need not exist. A folder with
// a newer format is an error.
func Look(dir string) (Plan, error) {
	p, path := Plan{dir: dir}, filepath.Join(dir, File)
	raw, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Stat(filepath.Join(dir, "blocks")); err != nil {
			return p, nil // a new folder
		}
	case err != nil:
		return p, err
	case json.Unmarshal(raw, &p.found) != nil || p.found.Format < 0:
		return p, fmt.Errorf("%s is damaged: remove it, and start the release that ran here last", path)
	case p.found.Format > len(steps()):
		return p, fmt.Errorf("the data folder %s has format %d, and this release reads formats up to %d. "+
			"Nothing was changed. Run %s again, or restore a backup from before the upgrade", dir, p.found.Format, len(steps()), p.found.Release)
	}
	p.Steps = steps()[p.found.Format:]
	return p, nil
}

// Apply converts the folder and writes its format. The caller holds the lock of the folder.
func (p Plan) Apply() error {
	for _, s := range p.Steps {
		if err := s.convert(p.dir); err != nil {
			return err
		}
	}
	now := stamp{len(steps()), version.Number()}
	if now == p.found {
		return nil
	}
	raw, err := json.Marshal(now)
	if err != nil {
		return err
	}
	return disk.WriteFile(disk.OS, filepath.Join(p.dir, File), append(raw, '\n'))
}

// makePrivate removes the permissions of other users. It leaves the data folder itself unchanged,
// because other programs may use it.
func makePrivate(dir string) error {
	var errs []error
	for _, name := range []string{"blocks", "wal", "hints", "replicate", "snapshots", "quarantine", "cluster.bin", "node.json"} {
		path := filepath.Join(dir, name)
		info, err := os.Stat(path)
		if err == nil && info.Mode().Perm()&0o007 != 0 {
			err = os.Chmod(path, info.Mode().Perm()&^0o007)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
