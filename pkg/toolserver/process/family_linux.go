package process

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// maxKillRounds bounds the chase of processes that fork as fast as they are killed.
const maxKillRounds = 100

// mark identifies the descendants of one command; zero if it could not be set. A daemon leaves its parent and its session, and may overwrite
// its environment, and a sandbox may create no cgroup. So the mark is the value of RLIMIT_LOCKS, which every process inherits and Linux
// does not enforce.
type mark uint64

// markNextChild sets the limit of this process, so that its next child has it from the start. The caller holds the lock of children.
func markNextChild() mark {
	limit := unix.Rlimit{Cur: 1<<62 | rand.Uint64N(1<<62), Max: unix.RLIM_INFINITY}
	if unix.Setrlimit(unix.RLIMIT_LOCKS, &limit) != nil {
		return 0
	}
	return mark(limit.Cur)
}

func (m mark) isOn(pid int) bool {
	var limit unix.Rlimit
	return m != 0 && unix.Prlimit(pid, unix.RLIMIT_LOCKS, nil, &limit) == nil && limit.Cur == uint64(m)
}

// killFamily kills a command that leads a session, and all its descendants.
func killFamily(leader int, m mark) {
	killed := map[int]bool{}
	for range maxKillRounds {
		before := len(killed)
		for _, pid := range findFamily(leader, m) {
			killed[pid] = true
			_ = unix.Kill(pid, unix.SIGKILL) // it may have ended
		}
		_ = unix.Kill(-leader, unix.SIGKILL) // this needs no /proc, and no fork escapes it
		if len(killed) == before {
			return
		}
	}
}

// findFamily returns the processes that have the mark or are in the leader's session, and their descendants.
func findFamily(leader int, m mark) []int {
	var family []int
	others := map[int][]int{} // by their parents
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil || pid == os.Getpid() {
			continue
		}
		parent, session, err := parentAndSession(pid)
		switch {
		case err != nil: // it has ended
		case session == leader || m.isOn(pid):
			family = append(family, pid)
		default:
			others[parent] = append(others[parent], pid)
		}
	}
	for i := 0; i < len(family); i++ {
		family = append(family, others[family[i]]...)
	}
	return family
}

func parentAndSession(pid int) (parent, session int, err error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, 0, err
	}
	var state string
	var group int
	afterName := stat[bytes.LastIndexByte(stat, ')')+1:]
	_, err = fmt.Sscan(string(afterName), &state, &parent, &group, &session)
	return parent, session, err
}
