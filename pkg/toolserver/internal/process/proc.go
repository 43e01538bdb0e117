package process

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// entry is a process as /proc shows it.
type entry struct {
	pid, parent, group, session int
	name                        string
	threads                     int
	// ended is true for a zombie without threads, which holds nothing but its ID.
	ended bool
	// busy is true if it is running, or waiting for a processor or the disk.
	busy bool
	// forked is true if it has not executed a program since its fork, and so shares memory with its parent.
	forked bool
	mark   mark
}

// otherPIDs lists all processes but this one.
func otherPIDs() (pids []int) {
	files, _ := os.ReadDir("/proc")
	for _, file := range files {
		if pid, err := strconv.Atoi(file.Name()); err == nil && pid != os.Getpid() {
			pids = append(pids, pid)
		}
	}
	return pids
}

// IsOwnedBy reports whether a process runs as this user.
func IsOwnedBy(pid int, uid uint32) bool {
	var info syscall.Stat_t
	return syscall.Stat("/proc/"+strconv.Itoa(pid), &info) == nil && info.Uid == uid
}

// Count returns the number of other processes.
func Count() int { return len(otherPIDs()) }

// Alone reports whether there is no process but this one.
func Alone() bool { return Count() == 0 }

// listing keeps many commands that are killed or refused at once from taking a thread each.
var listing struct {
	sync.Mutex
	begun  atomic.Int64 // how many listings have begun
	latest []entry
}

// otherProcesses returns a listing that has begun after the call, and must not be changed. Callers that wait at the
// same time share one, or killing many commands at once would take quadratic time.
func otherProcesses() []entry {
	before := listing.begun.Load()
	listing.Lock()
	defer listing.Unlock()
	if listing.begun.CompareAndSwap(before, before+1) {
		listing.latest = readEntries()
	}
	return listing.latest
}

// maxListings bounds how often readEntries looks for new processes.
const maxListings = 4

// readEntries looks again if a process has ended since it was listed. It may have forked first, as a daemon does,
// and then neither it nor its child would be seen running.
func readEntries() (entries []entry) {
	seen := map[int]bool{}
	for range maxListings {
		complete := true
		for _, pid := range otherPIDs() {
			if seen[pid] {
				continue
			}
			seen[pid] = true
			e, exists := readEntry(pid)
			if exists {
				entries = append(entries, e)
			}
			complete = complete && exists && !e.ended
		}
		if complete {
			break
		}
	}
	return entries
}

func hasEnded(pid int) bool {
	e, exists := readEntry(pid)
	return !exists || e.ended
}

func readEntry(pid int) (_ entry, exists bool) {
	// The positions of the fields that follow the name. See proc_pid_stat(5).
	const state, parent, group, session, flags, threads = 0, 1, 2, 3, 6, 17
	const forkNoExec = 0x40
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	nameStart := bytes.IndexByte(stat, '(') + 1
	nameEnd := bytes.LastIndexByte(stat, ')')
	fields := strings.Fields(string(stat[nameEnd+1:]))
	if nameEnd < nameStart || len(fields) <= threads {
		return entry{}, false
	}
	e := entry{pid: pid, name: string(stat[nameStart:nameEnd]), mark: markOf(pid)}
	e.parent, _ = strconv.Atoi(fields[parent])
	e.group, _ = strconv.Atoi(fields[group])
	e.session, _ = strconv.Atoi(fields[session])
	e.threads, _ = strconv.Atoi(fields[threads])
	flagBits, _ := strconv.ParseUint(fields[flags], 10, 32)
	e.forked = flagBits&forkNoExec != 0
	e.busy = fields[state] == "R" || fields[state] == "D"
	e.ended = fields[state] == "Z" && e.threads <= 1
	return e, true
}

// residentKiB returns how much anonymous and shared memory a process has in RAM. Mapped files are left out, because the
// kernel can reclaim them. For a fork only its own pages count, which takes longer to find out. Otherwise a pool of
// workers would seem to have its parent's memory many times over.
func residentKiB(e entry) int {
	if e.forked {
		if own := privateKiB(e.pid); own > 0 {
			return own
		}
	}
	return sumFields(e.pid, "status", "RssAnon:", "RssShmem:")
}

// privateKiB returns zero if that is not known.
func privateKiB(pid int) int {
	defer assumeOwnerOf(pid)()
	return sumFields(pid, "smaps_rollup", "Private_Dirty:")
}

// assumeOwnerOf switches to a process's user if it can. Without CAP_SYS_PTRACE, only that user may look at the
// process's maps and open files.
func assumeOwnerOf(pid int) (restore func()) {
	var process syscall.Stat_t
	if syscall.Stat(fmt.Sprintf("/proc/%d", pid), &process) == nil && int(process.Uid) != os.Getuid() {
		owner := &users.User{UID: process.Uid, GID: process.Gid}
		if restore, err := owner.TryAssume(); err == nil {
			return restore
		}
	}
	return func() {}
}

func sumFields(pid int, file string, names ...string) (total int) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file)) // it may have ended
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 1 && slices.Contains(names, fields[0]) {
			size, _ := strconv.Atoi(fields[1])
			total += size
		}
	}
	return total
}
