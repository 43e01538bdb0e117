package process

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"syscall"
)

const (
	// maxKillRounds bounds the chase of processes that fork as fast as they are killed.
	maxKillRounds = 100
	// Overhead is the memory that a process counts for beside its own. About half of it is what the kernel needs for a
	// small process. The rest is for the processes that a command starts before the guard has counted them.
	Overhead = 192 << 10
	// swarm is the number of processes beyond which listing them takes a dangerous time.
	swarm = 500
)

// mark identifies the descendants of one command; zero if it could not be set. A daemon leaves its parent and its
// session, and may overwrite its environment, and a sandbox may create no cgroup. So the mark is the value of a
// resource limit.
type mark uint64

// A family's leader is the ID of its process group, and usually that of its session and its first process too. It is
// noLeader once that process has ended, because the ID may then be another's.
const noLeader = -1

// killFamily kills a command and all its descendants. It returns them, but does not wait.
func killFamily(leader int, m mark) []int {
	return killAll(leader, func() []int { return findFamily(leader, m) })
}

// killAll kills the leader's group and what find returns, until that finds nothing new.
func killAll(leader int, find func() []int) []int {
	killed := map[int]bool{}
	for range maxKillRounds {
		before := len(killed)
		for _, pid := range find() {
			killed[pid] = true
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
		if leader != noLeader {
			_ = syscall.Kill(-leader, syscall.SIGKILL) // this needs no /proc, and no fork escapes it
		}
		if len(killed) == before {
			break
		}
	}
	return slices.Collect(maps.Keys(killed))
}

// findFamily returns the processes that have the mark or the leader's group or session, and their descendants.
func findFamily(leader int, m mark) []int {
	var family []int
	others := map[int][]int{} // by their parents
	for _, e := range otherProcesses() {
		if slices.Contains([]int{e.pid, e.group, e.session}, leader) || m != 0 && e.mark == m {
			family = append(family, e.pid)
		} else {
			others[e.parent] = append(others[e.parent], e.pid)
		}
	}
	for i := 0; i < len(family); i++ {
		family = append(family, others[family[i]]...)
	}
	return family
}

// liveMarks returns the marks of the commands of which any process runs.
func liveMarks() map[mark]bool {
	marks := map[mark]bool{}
	for _, e := range otherProcesses() {
		if e.mark != 0 && !e.ended {
			marks[e.mark] = true
		}
	}
	return marks
}

// Family is the processes of one command at one moment. The command may have ended and left them behind, or have come
// from kubectl exec.
type Family struct {
	familyID
	members []entry
	// whole is set if this is only a part of a command.
	whole *Family
}

// familyID has a mark, or else a session. For a command in the tool server's session, its group stands in.
type familyID struct {
	mark    mark
	session int
}

// families groups all other processes by their commands. Only PID 1 knows that they all belong to the sandbox, so any
// other process gets none.
func families() map[familyID]*Family {
	if os.Getpid() != 1 {
		return nil
	}
	byPID := map[int]entry{}
	for _, e := range otherProcesses() {
		byPID[e.pid] = e
	}
	all := map[familyID]*Family{}
	for _, e := range byPID {
		root := e
		for range len(byPID) { // IDs that were reused during the listing could form a cycle
			parent, listed := byPID[root.parent]
			if !listed {
				break
			}
			root = parent
		}
		id := familyID{mark: root.mark}
		if root.mark == 0 {
			id.session = root.session
			if root.session <= 1 {
				id.session = root.group
			}
		}
		if all[id] == nil {
			all[id] = &Family{familyID: id}
		}
		all[id].members = append(all[id].members, e)
	}
	return all
}

// largest returns the family whose members have the greatest total size; nil if none has any.
func largest(size func(entry) int) (found *Family, total int) {
	for _, family := range families() {
		sum := 0
		for _, member := range family.members {
			sum += size(member)
		}
		if sum > total {
			found = family
			total = sum
		}
	}
	return found, total
}

// LargestInMemory returns the command whose processes have the most memory that cannot be reclaimed; nil if there is
// none.
func LargestInMemory() *Family {
	family, _ := largest(func(e entry) int { return residentKiB(e) + Overhead>>10 })
	return family
}

// LargestProcess is LargestInMemory for a single process, so the rest of its command survives KillForMemory. The
// exception is a command with so many processes that it could start new ones faster than they are killed one by one.
func LargestProcess() (found *Family) {
	most := 0
	for _, family := range families() {
		if size := len(family.members) * Overhead >> 10; len(family.members) > swarm && size > most {
			found = family
			most = size
		}
		for _, member := range family.members {
			if size := residentKiB(member); size > most {
				found = &Family{members: []entry{member}, whole: family}
				most = size
			}
		}
	}
	return found
}

// KillForMemory kills the command, and records the reason for whoever waits for it.
func (f *Family) KillForMemory() {
	children.Lock()
	for _, member := range cmp.Or(f.whole, f).members {
		if child, listed := children.byPID[member.pid]; listed {
			child.killedByGuard.Store(true)
		}
	}
	children.Unlock()
	f.killMembers()
	if f.whole == nil {
		killFamily(f.leader(), f.mark) // the guard does its own waiting
	}
}

// killMembers kills parents first, or a shell would run its next command.
func (f *Family) killMembers() {
	for _, member := range f.parentsFirst() {
		_ = syscall.Kill(member.pid, syscall.SIGKILL) // it may have ended
	}
}

// first returns the member with the lowest PID.
func (f *Family) first() entry {
	return slices.MinFunc(f.members, func(a, b entry) int { return cmp.Compare(a.pid, b.pid) })
}

func (f *Family) parentsFirst() []entry {
	byParent := map[int][]entry{}
	isMember := map[int]bool{}
	for _, member := range f.members {
		byParent[member.parent] = append(byParent[member.parent], member)
		isMember[member.pid] = true
	}
	ordered := slices.DeleteFunc(slices.Clone(f.members), func(member entry) bool { return isMember[member.parent] })
	for i := 0; i < len(ordered); i++ {
		ordered = append(ordered, byParent[ordered[i].pid]...)
	}
	return ordered
}

// kill kills the processes that belong to the family now, and waits for their end.
func (id familyID) kill() { killAndWait(id.leader(), id.mark) }

func (id familyID) leader() int {
	if id.session <= 1 { // kill(2) takes these groups for this process's own, and for all processes
		return noLeader
	}
	return id.session
}

// Ended reports whether all members have ended, and so have released their memory.
func (f *Family) Ended() bool {
	return !slices.ContainsFunc(f.members, func(member entry) bool { return !hasEnded(member.pid) })
}
