package framework

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
)

func TestDebianProgram_WithoutApt_TakesTheCopyThatItAsksFor(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	c := &Cluster{Info: &info.Cluster{Dir: t.TempDir()}}
	want := filepath.Join(c.Info.Dir, "bin", "prometheus")
	_, err := c.DebianProgram(t.Context(), "prometheus", "prometheus")
	require.ErrorContains(t, err, "copy the program to "+want)

	require.NoError(t, os.Mkdir(filepath.Dir(want), 0o755))
	require.NoError(t, os.WriteFile(want, nil, 0o755))
	got, err := c.DebianProgram(t.Context(), "prometheus", "prometheus")
	require.NoError(t, err)
	assert.Equal(t, want, got)
}
