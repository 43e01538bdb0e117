package scenario

import (
	"bytes"
	"compress/gzip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFilesProgram_WritesTheAskedAmountOfPartlyCompressibleFiles(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "files")
	output, err := exec.CommandContext(t.Context(), "python3", "-c", filesProgram, folder, "150", "1000003").CombinedOutput()
	require.NoError(t, err, "%s", output)

	files, err := filepath.Glob(filepath.Join(folder, "*", "*"))
	require.NoError(t, err)
	var compressed bytes.Buffer
	compressor := gzip.NewWriter(&compressed)
	total := 0
	for _, file := range files {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		written, err := compressor.Write(content)
		require.NoError(t, err)
		total += written
	}
	require.NoError(t, compressor.Close())
	assert.Len(t, files, 150)
	assert.Equal(t, 1000003, total)
	assert.InDelta(t, 0.5, float64(compressed.Len())/float64(total), 0.4)
}
