package toolserver

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
)

func TestPrepareTrust_AfterARestart_FollowsNoLinkThatTheSandboxLeft(t *testing.T) {
	tools := t.TempDir()
	folder, victim := filepath.Join(tools, trust.Folder), filepath.Join(tools, "victim")
	require.NoError(t, os.Mkdir(folder, 0o700))
	for _, name := range []string{trust.AptFile, trust.BundleFile} {
		require.NoError(t, os.Symlink(victim, filepath.Join(folder, name)))
	}
	require.NoError(t, PrepareTrust(folder))
	require.NoError(t, trust.Write(folder, nil))

	assert.NoFileExists(t, victim)
	settings, err := os.ReadFile(filepath.Join(folder, trust.AptFile))
	require.NoError(t, err)
	assert.Equal(t, environment.AptSettings+`Acquire::https::CAInfo "`+tools+`/ca-bundle.crt";`+"\n", string(settings))
}
