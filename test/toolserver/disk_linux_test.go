package toolserver

import (
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/disklimit"
)

var smallDisk = disklimit.Limit{Folder: "/mnt", Bytes: 32 << 20}

// startWithSmallDisk returns a sandbox with a file, and with a server that keeps writing its log.
func startWithSmallDisk(t *testing.T) *sandbox {
	s := startContainer(t, limits{}, "--guard-disk="+smallDisk.String())
	s.run("echo wanted >/mnt/kept; (while sleep 0.01; do echo line; done >/mnt/log 2>&1 & echo $! >server)")
	t.Cleanup(func() {
		assert.Equal(t, "wanted\n", s.run("kill -0 $(cat server) && cat /mnt/kept").Stdout, "the rest is unharmed")
	})
	return s
}

// assertNoEviction checks that the kubelet would leave the pod alone.
func assertNoEviction(t *testing.T, s *sandbox) {
	t.Helper()
	s.eventually("test $(du -sB1 /mnt | cut -f1) -lt " + strconv.FormatInt(smallDisk.Backstop(), 10))
}

func TestDisk_AnEndlessWriter_IsKilled(t *testing.T) {
	for name, writer := range map[string]string{
		"one file":        "cat /dev/zero >/mnt/x",
		"short processes": "for i in {1..99999}; do head -c 1M /dev/zero >/mnt/x$i; done",
	} {
		t.Run(name, func(t *testing.T) {
			s := startWithSmallDisk(t)
			got := s.run(writer + "; echo the rest of the command")
			assert.Regexp(t, `The command "bash" was killed because it wrote to a full disk`, got.Notice)
			assert.Equal(t, result{ExitCode: 137, Notice: got.Notice}, got)
			assertNoEviction(t, s)
			s.run("rm /mnt/x*")
			s.eventuallyTrue(func() bool { return s.run("true").Notice == "" })
			assert.Zero(t, s.run("head -c 8M /dev/zero >/mnt/x").ExitCode)
		})
	}
}

func TestDisk_AfterAWriterHasEnded_CallsAreTold_UntilSpaceIsFreed(t *testing.T) {
	s := startWithSmallDisk(t)
	s.run("fallocate -l 40M /mnt/x")
	s.eventuallyTrue(func() bool { return strings.Contains(s.run("true").Notice, "their limit is 32 MiB") })
	assert.Equal(t, "41943040\n", s.run("stat -c %s /mnt/x").Stdout)

	_, err := s.try("write_file", object{"path": "/mnt/new", "content": "text"})
	assert.ErrorContains(t, err, "the disk is full: the files in /mnt take 41 MiB")
	_, err = s.try("write_file", object{"path": "/mnt/kept", "content": "text", "append": true})
	assert.ErrorContains(t, err, "the disk is full")
	s.call("write_file", object{"path": "/tmp/elsewhere", "content": "text"})
	s.call("write_file", object{"path": "/mnt/x", "content": ""})
	s.call("write_file", object{"path": "/mnt/new", "content": "text"})
}

func TestDisk_AFileThatWouldEvictThePod_IsCutOff(t *testing.T) {
	for _, flags := range []string{"", "--keep-size"} {
		s := startWithSmallDisk(t)
		notices := s.run("touch /mnt/x; fallocate " + flags + " -l 1G /mnt/x").Notice
		assertNoEviction(t, s)
		s.eventuallyTrue(func() bool {
			notices += s.run("true").Notice
			return strings.Contains(notices, `The end of the file "/mnt/x" was cut off`)
		})
	}
}

func TestDisk_OnlyWhatHasGrown_IsCutOff(t *testing.T) {
	s := startContainer(t, limits{}, "--guard-disk=314572800:/mnt")
	s.run("fallocate -l 400M /mnt/database")
	s.eventuallyTrue(func() bool { return strings.Contains(s.run("true").Notice, "The disk is full") })
	s.run("echo row >>/mnt/database; fallocate -l 350M /mnt/x")
	s.eventually("test ! -s /mnt/x")
	assert.Equal(t, "row\n", s.run("tail -c 4 /mnt/database").Stdout)
}

func TestDisk_AnUploadBeyondTheLimit_FailsAndLeavesNothing(t *testing.T) {
	s := startWithSmallDisk(t)
	response, err := s.client.Post("http://sandbox/files?path=/mnt/x", "application/octet-stream", endlessZeros{})
	require.False(t, os.IsTimeout(err))
	if err == nil { // the refusal can be lost with the connection
		assert.Equal(t, http.StatusInsufficientStorage, response.StatusCode)
		require.NoError(t, response.Body.Close())
	}
	s.eventually(`test "$(ls -A /mnt | xargs)" = "kept log"`)
}

type endlessZeros struct{}

func (endlessZeros) Read(data []byte) (int, error) {
	clear(data)
	return len(data), nil
}
