package environment

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

func TestWget_KeepsTheImagesFile_IfThatHasSettingsOfItsOwn(t *testing.T) {
	file := filepath.Join(t.TempDir(), "wgetrc")
	ours := process.Environment{wgetVariable + "=" + besideProgram("wgetrc")}
	assert.Empty(t, keepWgetSettings(ours, file))
	for settings, want := range map[string]process.Environment{
		"#tries = 20\n\npassive_ftp = on\n":   nil,
		"passive_ftp = on\n\n  tries = 3\r\n": {wgetVariable + "=" + file},
	} {
		require.NoError(t, os.WriteFile(file, []byte(settings), 0o644))
		assert.Equal(t, want, keepWgetSettings(ours, file))
		assert.Empty(t, keepWgetSettings(process.Environment{wgetVariable + "=/of/the/class"}, file))
	}
}
