package process

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
)

const (
	// reservedThreads is how many threads ReserveThreads starts. A thread is needed for each of maxProcs, for signals,
	// and for each system call that blocks at the same moment. Package filesystem keeps those few.
	reservedThreads = 24
	// maxProcs keeps the need for threads from growing with the node's processors.
	maxProcs = 2
)

// ErrProcessLimit means that the kernel refuses to start another process.
var ErrProcessLimit = errors.New("the sandbox has reached its limit on processes and threads")

// ReserveThreads starts the threads that this process will need, while it still can. The Go runtime aborts if it cannot
// create one, and commands can use up RLIMIT_NPROC or the pod's limit, which a container cannot even read. The runtime
// keeps idle threads for good.
func ReserveThreads() {
	runtime.GOMAXPROCS(min(runtime.GOMAXPROCS(0), maxProcs))
	var locked, released sync.WaitGroup
	locked.Add(reservedThreads)
	for range reservedThreads {
		released.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			locked.Done()
			locked.Wait()
		})
	}
	released.Wait()
}

// offenders are the commands that errors have named, by the PID that the error gave.
var offenders = struct {
	sync.Mutex
	pids map[familyID]int
}{pids: map[familyID]int{}}

// processLimitError names the command with the most processes. No kill can be started at the limit, and that command
// may be in no table, so KillOffender accepts the PID.
func processLimitError() error {
	family, count := largest(func(e entry) int { return e.threads })
	if family == nil {
		return fmt.Errorf("%w: stop a background process, or wait for a command to end", ErrProcessLimit)
	}
	first := family.first()
	offenders.Lock()
	defer offenders.Unlock()
	pid, named := offenders.pids[family.familyID]
	if !named {
		pid = first.pid
		if len(offenders.pids) == MaxRunning {
			clear(offenders.pids)
		}
		offenders.pids[family.familyID] = pid
	}
	return fmt.Errorf("%w, and the command with pid %d (%q) has %d of them: wait, or end it with stop_process or "+
		"commands.kill", ErrProcessLimit, pid, first.name, count)
}

// KillOffender kills the command that an ErrProcessLimit has named by this PID, and reports whether there was one.
func KillOffender(pid int) bool {
	id, named := takeOffender(pid)
	if !named || families()[id] == nil { // if it has ended, its PID may be another command's by now
		return false
	}
	id.kill()
	return true
}

func takeOffender(pid int) (_ familyID, found bool) {
	offenders.Lock()
	defer offenders.Unlock()
	for id, named := range offenders.pids {
		if named == pid {
			delete(offenders.pids, id)
			return id, true
		}
	}
	return familyID{}, false
}
