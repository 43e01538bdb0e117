package tarshim

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestSkipChownFrom_SkipsOnlyTheCallsWithAHighID(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("chown needs root")
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	defer func() { _ = file.Close() }()
	runtime.LockOSThread() // the thread ends with the test, and its filter with it
	require.NoError(t, skipChownFrom(defaultIDs))

	for _, chown := range []func(uid, gid int) error{
		func(uid, gid int) error { return unix.Fchown(int(file.Fd()), uid, gid) },
		func(uid, gid int) error { return unix.Fchownat(unix.AT_FDCWD, file.Name(), uid, gid, 0) },
	} {
		for asked, want := range map[[2]int][2]uint32{
			{1000, 65535}: {1000, 65535}, {-1, 50}: {0, 50}, {7, -1}: {7, 0}, {65536, 50}: {0, 0}, {7, 197609}: {0, 0},
		} {
			require.NoError(t, chown(0, 0))
			require.NoError(t, chown(asked[0], asked[1]))
			var info unix.Stat_t
			require.NoError(t, unix.Stat(file.Name(), &info))
			assert.Equal(t, want, [2]uint32{info.Uid, info.Gid}, asked)
		}
	}
}
