package toolserver

import (
	"bufio"
	"errors"
	"io"
	mathrand "math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

const tick = 10 * time.Millisecond

// limits are those of a container. Zero means no limit.
type limits struct {
	memoryMiB int
	// cpuPercent is of one core. It cannot be combined with another limit.
	cpuPercent int
	// pids is the limit of a cgroup that the container cannot see, like that of its pod. nproc is RLIMIT_NPROC.
	pids, nproc int
}

// enterScript is the first process of new namespaces. It gives the container memory-backed folders of its own.
const enterScript = execInCgroup + `
mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs tmpfs /dev/shm
cp "$PROGRAM" /dev/shm/sandbox-tools
mount --bind "$DISK" /mnt
mount -t tmpfs tmpfs /tmp
exec_in_cgroup / prlimit ${NPROC:+--nproc=$NPROC} setpriv --reuid="$ID" --regid="$ID" --clear-groups \
	env -i PATH=/usr/bin:/bin /dev/shm/sandbox-tools serve --addr=127.0.0.1:0 --workdir=/tmp/work --shell=bash "$@"`

func write(t *testing.T, dir, file, text string) {
	require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644))
}

// startContainer runs the tool server as a user that nobody else has. Its folder /mnt is on a disk.
func startContainer(t *testing.T, limit limits, flags ...string) *sandbox {
	if os.Getuid() != 0 {
		t.Skip("containers need root")
	}
	disk, err := os.MkdirTemp("/var/tmp", "sandbox-tools-") //nolint:usetesting // t.TempDir may be in memory
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, os.RemoveAll(disk)) })
	require.NoError(t, os.Chmod(disk, 0o777))
	env := []string{"PROGRAM=" + program, "DISK=" + disk, "ID=" + strconv.Itoa(1<<30+mathrand.IntN(1<<29))}
	env = append(env, newCgroup(t, limit)...)
	if limit.nproc > 0 {
		env = append(env, "NPROC="+strconv.Itoa(limit.nproc))
	}

	cmd := exec.Command("sh", append([]string{"-ec", enterScript, "sh"}, flags...)...)
	cmd.Env = append(env, "PATH="+os.Getenv("PATH"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS}
	address := serve(t, cmd, func() { _ = cmd.Process.Kill() })
	return newSandbox(t, func() (net.Conn, error) { return net.Dial("tcp", address) })
}

// serve starts a command that runs the tool server, and returns the address that it logs. It calls kill when the test
// ends, and shows the first lines of the log if the test has failed.
func serve(t *testing.T, cmd *exec.Cmd, kill func()) string {
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	cmd.Stderr = writer
	require.NoError(t, errors.Join(cmd.Start(), writer.Close()))
	first, rest := make(chan string, 1), make(chan []byte, 1)
	go func() { // A tool server that crashes would block at a full pipe.
		defer func() { _ = reader.Close() }()
		log := bufio.NewReader(reader)
		line, _ := log.ReadString('\n') // the line tells more than the error
		first <- line
		text, _ := io.ReadAll(log)
		rest <- text
	}()
	t.Cleanup(func() {
		kill()
		_ = waittest.Result(t, cmd.Wait) // it was killed
		if t.Failed() {
			t.Logf("the tool server's log:\n%.500s", waittest.Receive(t, rest))
		}
	})
	line := waittest.Receive(t, first)
	address := regexp.MustCompile(`serving http://([^/]+)`).FindStringSubmatch(line)
	require.NotNil(t, address, line)
	return address[1]
}
