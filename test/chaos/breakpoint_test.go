package chaos

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// breakpoint stops a workspace pod's process when it opens a file, by fanotify. Such a process lives for milliseconds, so a test that
// only watched the folder would often come too late.
type breakpoint struct {
	events *os.File
	hit    chan int // gets the ID of the process
}

// setBreakpoint waits for a command of sandbox-tools to open the path, or anything that lies directly in it.
func setBreakpoint(t *testing.T, command, path string) *breakpoint {
	t.Helper()
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_CONTENT|unix.FAN_CLOEXEC|unix.FAN_NONBLOCK, unix.O_RDONLY|unix.O_CLOEXEC)
	const needs = "run as root, on a kernel with CONFIG_FANOTIFY_ACCESS_PERMISSIONS"
	require.NoError(t, err, needs)
	b := &breakpoint{events: os.NewFile(uintptr(fd), path), hit: make(chan int, 1)}
	t.Cleanup(b.remove)
	require.NoError(t, unix.FanotifyMark(fd, unix.FAN_MARK_ADD, unix.FAN_OPEN_PERM|unix.FAN_ONDIR|unix.FAN_EVENT_ON_CHILD, unix.AT_FDCWD, path), needs)
	go b.serve(command)
	return b
}

// serve lets all processes pass but the first one of the command. It ends when the breakpoint is removed.
func (b *breakpoint) serve(command string) {
	var event unix.FanotifyEventMetadata
	for stopped := false; binary.Read(b.events, binary.NativeEndian, &event) == nil; {
		file := os.NewFile(uintptr(event.Fd), "")
		args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", event.Pid)) // A process that has been killed has none.
		if !stopped && bytes.Contains(args, []byte("sandbox-tools\x00"+command+"\x00")) {
			defer func() { _ = file.Close() }() // An answer names its event by this descriptor, so no other event may get the number.
			stopped = true
			b.hit <- int(event.Pid)
			continue
		}
		_ = binary.Write(b.events, binary.NativeEndian, unix.FanotifyResponse{Fd: event.Fd, Response: unix.FAN_ALLOW})
		_ = file.Close()
	}
}

// await returns the process once it has stopped.
func (b *breakpoint) await(t *testing.T) *os.Process {
	t.Helper()
	select {
	case pid := <-b.hit:
		process, err := os.FindProcess(pid)
		require.NoError(t, err)
		return process
	case <-time.After(framework.PodTimeout):
		t.Fatalf("no workspace pod has opened %s", b.events.Name())
		return nil
	}
}

// remove lets the process go on. It may be called twice.
func (b *breakpoint) remove() { _ = b.events.Close() }

func awaitExit(t *testing.T, process *os.Process) {
	t.Helper()
	framework.Eventually(t, framework.PodTimeout, "the process has ended", func(context.Context) (bool, error) {
		return process.Signal(unix.Signal(0)) != nil, nil
	}, func(ended bool) bool { return ended })
}
