package process

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

func TestPinFolder_LinkThatAppearsLater_IsNotFollowed(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can start a command as another user")
	}
	dir := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(dir), 0o755))
	other, err := os.Open(t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { _ = other.Close() })
	runner := Runner{
		Files:     &filesystem.Files{Workdir: dir, User: &users.User{UID: 1001, GID: 1001}},
		Variables: func() (Environment, error) { return nil, nil },
	}
	command := Command{Args: []string{"/bin/pwd", "-P"}}
	early, err := runner.Command(command)
	require.NoError(t, err)
	late, err := runner.Command(command)
	require.NoError(t, err)
	folder, err := pinFolder(early)
	require.NoError(t, err)
	t.Cleanup(func() { _ = folder.Close() })

	require.NoError(t, os.Rename(dir, dir+"-moved"))
	require.NoError(t, os.Symlink(fmt.Sprint("/proc/self/fd/", other.Fd()), dir))

	output, err := early.Output()
	require.NoError(t, err)
	assert.Equal(t, dir+"-moved\n", string(output))
	_, err = pinFolder(late)
	assert.ErrorIs(t, err, syscall.ELOOP)
}
