package process

import "syscall"

// callBits are the bits of a mark that number a Call. They are zero in the mark of a command.
const callBits mark = 1<<24 - 1

// Call is one request to a process that serves many, such as an interpreter. It tells the descendants that the process
// starts for this request from those that it has started for earlier ones.
type Call struct {
	process *Process
	mark    mark // zero if the process has none
	// earlier has the processes that ran before an UnmarkedCall, and is nil for any other.
	earlier *[]entry
}

// CallMark tells a process how to mark the descendants of a Call: it sets its own soft limit of Resource to During when
// the call begins, and to After when it has ended. The tool server cannot do that for it, because the command may be a
// wrapper script, and the process that serves the call its child.
type CallMark struct {
	Resource int    `json:"resource"`
	During   uint64 `json:"during"`
	After    uint64 `json:"after"`
}

// Call returns the call with this number. Each call of a process needs another one.
func (p *Process) Call(number int) Call {
	if p.mark == 0 {
		return Call{process: p}
	}
	return Call{process: p, mark: p.mark + 1 + mark(number)%callBits}
}

// UnmarkedCall begins a call to a process that cannot set a mark. Its descendants are those that do not run yet, and
// have no ancestor that does. That includes an orphan which an earlier descendant leaves meanwhile.
func (p *Process) UnmarkedCall() Call {
	return Call{process: p, mark: p.mark, earlier: new(otherProcesses())}
}

// Mark returns nil if this system has no marks. Then calls cannot be told apart.
func (c Call) Mark() *CallMark {
	if c.mark == 0 {
		return nil
	}
	return &CallMark{Resource: markResource(), During: uint64(c.mark), After: uint64(c.process.mark)}
}

// Interrupt sends SIGINT to the process and to the descendants of this call.
func (c Call) Interrupt() {
	if c.mark == 0 {
		_ = c.process.Signal(syscall.SIGINT) // it may have ended
		return
	}
	// The process goes first, or it would take the end of a child for that child's own failure.
	for _, pid := range c.withProcess() {
		_ = syscall.Kill(pid, syscall.SIGINT) // it may have ended
	}
}

// KillDescendants kills the descendants of a call that has ended.
func (c Call) KillDescendants() {
	if c.mark != 0 {
		awaitEnd(killAll(noLeader, c.descendants), killWait)
	}
}

// KillWithProcess kills the process and the descendants of this call. It returns a function that kills the descendants
// of earlier calls; nil if there are none.
func (c Call) KillWithProcess() (killRest func()) {
	if c.mark == 0 {
		c.process.Kill()
		return nil
	}
	awaitEnd(killAll(noLeader, c.withProcess), killWait)
	if !c.process.HasDescendants() {
		return nil
	}
	return familyID{mark: c.process.mark}.kill
}

func (c Call) withProcess() []int {
	if c.process.checkAlive() != nil { // its ID may be another's by now
		return c.descendants()
	}
	return append([]int{c.process.PID}, c.descendants()...)
}

// descendants returns the processes that have the call's mark, and those below them that have lost theirs.
func (c Call) descendants() []int {
	var found []int
	unmarked := map[int][]int{} // by their parents
	all := otherProcesses()
	spared := c.ofEarlierCalls(all)
	for _, e := range all {
		switch {
		case e.pid == c.process.PID, spared[e.pid]:
		case e.mark == 0:
			unmarked[e.parent] = append(unmarked[e.parent], e.pid)
		case e.mark == c.process.mark && callMarkOf(e.pid) == c.mark:
			found = append(found, e.pid)
		}
	}
	for i := 0; i < len(found); i++ {
		found = append(found, unmarked[found[i]]...)
	}
	return found
}

// ofEarlierCalls returns the processes that ran before an UnmarkedCall, and their descendants.
func (c Call) ofEarlierCalls(all []entry) map[int]bool {
	if c.earlier == nil {
		return nil
	}
	found := map[int]bool{}
	for _, e := range *c.earlier {
		found[e.pid] = e.pid != c.process.PID && (e.mark == c.mark || e.parent == c.process.PID)
	}
	for grown := true; grown; {
		grown = false
		for _, e := range all {
			if found[e.parent] && !found[e.pid] {
				found[e.pid] = true
				grown = true
			}
		}
	}
	return found
}
