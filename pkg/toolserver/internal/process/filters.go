package process

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A filter is a process that a command leaves with the rest of its input to work through, such as the sort in
// "seq 9 > >(sort)". A shell does not wait for it. Unlike a server in the background, it reads from a pipe that nobody
// can write to any more, and so it is about to end.

// FilterWait is how long the filters of a command may still add to its output after it has ended.
const FilterWait = 2 * time.Second

// awaitFilters reports whether the filters of a process that has ended were done in time. collected is closed when the
// output has ended.
func (p *Process) awaitFilters(ctx context.Context, collected <-chan struct{}) bool {
	ctx, cancel := context.WithTimeout(ctx, p.filterWait)
	defer cancel()
	for pause := OutputGrace; ; pause = maxPollInterval {
		select {
		case <-collected:
			return true
		case <-ctx.Done():
			return !p.hasFilter()
		case <-time.After(pause):
		}
		if !p.hasFilter() {
			return true
		}
	}
}

// hasFilter looks twice, because a filter that ends meanwhile hands over to the next process of its pipeline, which
// may have been looked at already.
func (p *Process) hasFilter() bool {
	for range 2 {
		if slices.ContainsFunc(otherProcesses(), p.isFilter) {
			return true
		}
	}
	return false
}

func (p *Process) isFilter(e entry) bool {
	isDescendant := e.mark == p.mark
	if e.mark == 0 {
		isDescendant = e.group == p.group
	}
	if !isDescendant {
		return false
	}
	if e.forked && e.busy && slices.Contains(posixShells, e.name) { // it may not have made its redirections yet
		return true
	}
	defer assumeOwnerOf(e.pid)()
	path := fmt.Sprintf("/proc/%d/fd/0", e.pid)
	if input, _ := os.Readlink(path); !strings.HasPrefix(input, "pipe:") || input == p.inputName {
		return false
	}
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOCTTY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer func() { _ = syscall.Close(fd) }()
	polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	_, _ = unix.Poll(polled, 0) // after an error, there are no events
	return polled[0].Revents&unix.POLLHUP != 0
}
