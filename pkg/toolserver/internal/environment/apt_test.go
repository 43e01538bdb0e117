package environment

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

func TestAptFolders_AreRemovedOnlyIfClosedAndEmpty(t *testing.T) {
	open, closed, used := t.TempDir(), t.TempDir(), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(used, "file"), nil, 0o600))
	RemoveClosedFolders([]string{open, closed, used, filepath.Join(open, "missing")}, func(folder string) bool { return folder == open })
	assert.DirExists(t, open)
	assert.NoDirExists(t, closed)
	assert.FileExists(t, filepath.Join(used, "file"))
}

func TestAptSettings_GoIntoTheImage_OnlyIfPrepareHasWrittenNone(t *testing.T) {
	folder := t.TempDir()
	ofImage := filepath.Join(folder, "00-sandbox-tools")
	ConfigureApt(folder, ofImage)
	assert.NoFileExists(t, ofImage)
	ConfigureApt(filepath.Join(folder, "missing"), ofImage)
	assert.Equal(t, AptSettings, string(filesystem.ReadSettings(ofImage)))
}
