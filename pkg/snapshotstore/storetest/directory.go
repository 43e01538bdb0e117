package storetest

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
)

// Directory is the Storage at a path.
type Directory string

// Configure sets --dir.
func (d Directory) Configure(o *snapshotstore.Options) { o.Dir = string(d) }

// Contents lists files, and folders that are empty.
func (d Directory) Contents(t *testing.T) []string {
	var found []string
	root := os.DirFS(string(d))
	assert.NoError(t, fs.WalkDir(root, ".", func(path string, _ fs.DirEntry, err error) error {
		if children, _ := fs.ReadDir(root, path); len(children) == 0 && path != "." {
			found = append(found, path)
		}
		return err
	}))
	return found
}

// Overwrite replaces an archive's file.
func (d Directory) Overwrite(t *testing.T, key snapshotapi.Key, content []byte) {
	require.NoError(t, os.WriteFile(filepath.Join(string(d), Name(key)), content, 0o600))
}
