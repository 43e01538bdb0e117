package person

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

// Chromium installs the browser, and returns the path of a launcher that shields it from network changes.
func Chromium(t testing.TB) string {
	t.Helper()
	_, err := image.DebianFiles(t.Context(), image.Browser...)
	require.NoError(t, err)
	launcher := filepath.Join(t.TempDir(), "chromium")
	output, err := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", launcher,
		"-ldflags=-X main.chromium="+image.Chromium.Path,
		"github.com/altairalabs/omnia-sandboxes/test/person/launcher").CombinedOutput()
	require.NoError(t, err, "building the launcher: %s", output)
	return launcher
}
