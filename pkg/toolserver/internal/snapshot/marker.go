package snapshot

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

const markerFile = ".sandbox-snapshot"

var errNoMarker = errors.New("the restore cannot be recorded")

// marker records that a restore has begun in this pod. A restarted container has lost its root file system, so it
// awaits the snapshot again, even if the pod came from a pool and was not created for one.
type marker struct {
	Snapshot        string
	VolumesRestored bool
}

func readMarker(stateDir string) (m marker, found bool) {
	err := json.Unmarshal(filesystem.ReadOwn(filepath.Join(stateDir, markerFile)), &m)
	return m, err == nil
}

func (m marker) write(stateDir string) error {
	encoded, _ := json.Marshal(m) // a string and a bool cannot fail
	if err := filesystem.Replace(filepath.Join(stateDir, markerFile), bytes.NewReader(encoded), 0o600); err != nil {
		return fmt.Errorf("%w: %w", errNoMarker, err)
	}
	return nil
}
