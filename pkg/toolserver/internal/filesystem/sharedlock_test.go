package filesystem

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const editsOfEach = 40

func addByte(content []byte) ([]byte, error) { return append(content, 'x'), nil }

// Each process stands for the tool server of another sandbox.
func TestEdit_ByThreeProcesses_LosesNoEdit(t *testing.T) {
	const variable = "TEST_FILE_TO_EDIT"
	if path := os.Getenv(variable); path != "" {
		for done := 0; done < editsOfEach; {
			if err := (&Files{}).Edit(path, addByte); err == nil {
				done++
			} else {
				require.ErrorContains(t, err, "another program has locked it")
			}
		}
		return
	}
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	t.Setenv(variable, path)
	editors := make([]*exec.Cmd, 3)
	for i := range editors {
		editors[i] = exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		editors[i].Stdout = t.Output()
		require.NoError(t, editors[i].Start())
	}
	for _, editor := range editors {
		require.NoError(t, editor.Wait())
	}
	info, err := os.Stat(path)
	require.NoError(t, err)
	assert.EqualValues(t, len(editors)*editsOfEach, info.Size())
}

func TestEdit_AProgramKeepsTheFileLocked_Fails_WhereasAWriteGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, err := os.Create(filepath.Join(t.TempDir(), "file"))
		require.NoError(t, err)
		defer func() { _ = file.Close() }()
		require.NoError(t, syscall.Flock(int(file.Fd()), syscall.LOCK_SH))

		assert.ErrorContains(t, (&Files{}).Edit(file.Name(), addByte), "another program has locked it")
		size, err := (&Files{}).Append(file.Name(), []byte("ab"), nil)
		assert.NoError(t, err)
		assert.EqualValues(t, 2, size)
	})
}
