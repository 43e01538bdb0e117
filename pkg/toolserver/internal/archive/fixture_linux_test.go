package archive

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Snapshots outlive releases, so this fixture must never be written anew. A new format gets one of its own.
func TestApply_TheFixtureOfFormat1_Opens(t *testing.T) {
	archive, err := os.ReadFile("testdata/format-1.tar.zst")
	require.NoError(t, err)
	if runtime.GOARCH != "amd64" {
		plain := bytes.Replace(decompress(t, archive), []byte("=amd64\n"), []byte("="+runtime.GOARCH+"\n"), 1)
		archive = compress(t, plain)
	}
	fork := start(t, "mkdir removed; touch removed/file unchanged")
	fork.restore(archive)
	assert.Equal(t, `./app d 750 2
./app/fifo p 640 1
./app/file f 604 2
./app/link f 604 2
./app/sparse f 644 1
./app/symlink l 777 1 file
./unchanged f 644 1
./volume d 777 2
./volume/data f 644 1
`, fork.sh(`find . -mindepth 1 \( -type d -printf '%p d %m 2\n' -o -printf '%p %y %m %n %l\n' \) | sed 's/ $//' |
		LC_ALL=C sort`))
	assert.Equal(t, "text\nin a volume\n", fork.sh("cat app/link volume/data"))
	assert.Equal(t, "1700000000.123456789\n1048576\n", fork.sh("date -r app/file +%s.%N; stat -c %s app/sparse"))
	assert.Equal(t, "middle", fork.sh("dd if=app/sparse bs=1 skip=512K count=6 status=none"))
	value := make([]byte, 10)
	n, err := unix.Getxattr(filepath.Join(fork.root, "app/file"), "user.a=b c", value)
	require.NoError(t, err)
	assert.Equal(t, "\x00\xff", string(value[:n]))
}
