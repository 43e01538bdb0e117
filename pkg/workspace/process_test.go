package workspace

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
)

// self is the test binary, by a path that every user may run.
const self = "/proc/self/exe"

// fileSystems are imitated by making the kernel refuse the system calls that they lack.
var fileSystems = map[string]map[uint32]unix.Errno{
	"local":         {},
	"NFS":           {unix.SYS_RENAMEAT2: unix.EINVAL},
	"no hard links": {unix.SYS_RENAMEAT2: unix.EINVAL, unix.SYS_LINKAT: unix.EPERM},
}

// gVisor is imitated by calls that succeed without any effect, and by a file system of unknown type.
const gVisor = "gVisor"

var gVisorCalls = map[uint32]unix.Errno{unix.SYS_FLOCK: 0, unix.SYS_SYNCFS: 0, unix.SYS_FSTATFS: unix.ENOSYS}

var unprivileged = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65532, Gid: 65532, Groups: []uint32{1000}}}

// TestMain is also the process that is traced and killed: `run-task <file system> <command> <volume> <task>`.
func TestMain(m *testing.M) {
	unix.Umask(0o022)
	if len(os.Args) != 6 || os.Args[1] != "run-task" {
		_ = os.Chmod(self, 0o755) // The umask of the build may have kept others from running it. Only its owner may, and needs to.
		os.Exit(m.Run())
	}
	fileSystems[gVisor] = gVisorCalls
	if err := refuseCalls(fileSystems[os.Args[2]]); err != nil {
		panic(err)
	}
	var r result
	r.Answer, r.Details = Run(context.Background(), os.Args[3], os.Args[4], []byte(os.Args[5]), nil)
	if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
		panic(err)
	}
	unix.Exit(0)
}

// refuseCalls holds for the calling goroutine, which is the one that places files.
func refuseCalls(calls map[uint32]unix.Errno) error {
	runtime.LockOSThread()
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}}
	for number, errno := range calls {
		filter = append(filter, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: number, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(errno)})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(program))); errno != 0 {
		return errno
	}
	return nil
}

// ranInChild runs the calling test in a process with these attributes. In that process it returns false.
func ranInChild(t *testing.T, attributes *syscall.SysProcAttr) bool {
	if os.Getenv("FILES_TEST_CHILD") != "" {
		return false
	}
	cmd := exec.Command(self, "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Dir, cmd.Env, cmd.SysProcAttr = "/", []string{"FILES_TEST_CHILD=1", "PATH=" + os.Getenv("PATH")}, attributes
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: "+t.Name())
	return true
}

// ranUnprivileged is for tests of permissions, which do not hold for root.
func ranUnprivileged(t *testing.T) bool { return os.Geteuid() == 0 && ranInChild(t, unprivileged) }

// call is the start of the kernel's ptrace_syscall_info.
type call struct {
	op     uint8
	_      [23]byte
	number uint64
	args   [6]uint64
}

func (c *call) writes() bool {
	switch c.number {
	case unix.SYS_OPENAT:
		return c.args[2]&unix.O_CREAT != 0
	case unix.SYS_WRITE:
		return c.args[2] != 8 // With eight bytes Go's runtime wakes itself, at moments that no seed can replay.
	case unix.SYS_PWRITE64, unix.SYS_MKDIRAT, unix.SYS_UNLINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2, unix.SYS_LINKAT, unix.SYS_SYMLINKAT,
		unix.SYS_FCHMOD, unix.SYS_FCHMODAT, unix.SYS_FCHOWN, unix.SYS_UTIMENSAT, unix.SYS_FSYNC, unix.SYS_SYNCFS:
		return true
	}
	return false
}

func (c *call) resolvesName() bool {
	switch c.number {
	case unix.SYS_OPENAT, unix.SYS_READLINKAT, unix.SYS_MKDIRAT, unix.SYS_UNLINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2, unix.SYS_LINKAT,
		unix.SYS_FCHMODAT:
		return int32(c.args[0]) != unix.AT_FDCWD
	}
	return false
}

// trace runs a task in a process of its own, which stops before each system call. If kill returns true, the process gets SIGKILL
// and the call is not made.
func (f *fixture) trace(t any, fileSystem string, kill func(*call) bool) (r result, killed bool) {
	runtime.LockOSThread() // The tracer is a thread.
	defer runtime.UnlockOSThread()
	out, err := os.Create(f.volume + ".out")
	require.NoError(f, err)
	defer dirfd.Release(out)
	command, data := f.encode(t)
	pid, err := syscall.ForkExec(self, []string{self, "run-task", fileSystem, command, f.volume, string(data)}, &syscall.ProcAttr{
		Env: []string{"GOMAXPROCS=1"}, Files: []uintptr{0, out.Fd(), 2}, Sys: &syscall.SysProcAttr{Ptrace: true, Setpgid: true}})
	require.NoError(f, err)
	if status := f.follow(pid, kill); status.Signal() == unix.SIGKILL {
		return r, true
	}
	data, err = os.ReadFile(out.Name())
	require.NoError(f, cmp.Or(err, json.Unmarshal(data, &r)))
	return r, false
}

// follow steps all threads of a process until it ends. Requests fail for a thread that is just ending, so their errors mean nothing.
func (f *fixture) follow(pid int, kill func(*call) bool) (status unix.WaitStatus) {
	for killed := false; ; {
		thread, err := unix.Wait4(-pid, &status, unix.WALL, nil)
		require.NoError(f, err)
		signal := 0
		switch stop := status.StopSignal(); {
		case !status.Stopped() && thread == pid:
			return status
		case !status.Stopped(), killed:
			continue
		case stop == unix.SIGTRAP|0x80:
			c := &call{}
			_, _, _ = unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GET_SYSCALL_INFO, uintptr(thread), unsafe.Sizeof(*c),
				uintptr(unsafe.Pointer(c)), 0, 0)
			if killed = c.op == unix.PTRACE_SYSCALL_INFO_ENTRY && kill(c); killed {
				require.NoError(f, unix.Kill(pid, unix.SIGKILL))
			}
		case stop == unix.SIGTRAP:
			_ = unix.PtraceSetOptions(thread, unix.PTRACE_O_TRACESYSGOOD|unix.PTRACE_O_TRACECLONE|unix.PTRACE_O_EXITKILL)
		case stop != unix.SIGSTOP:
			signal = int(stop)
		}
		_ = unix.PtraceSyscall(thread, signal)
	}
}

// killAtCommit leaves the next promotion committed, with nothing placed.
func (f *fixture) killAtCommit() task.Promote {
	t := f.next(task.Promote{})
	_, killed := f.trace(t, "local", func(c *call) bool { return c.writes() && f.committed(t.ID) })
	require.True(f, killed)
	return t
}

// interfere runs a task, and calls meanwhile before the first system call for which when is true. It reports whether there was one.
func (f *fixture) interfere(t any, when func(*call) bool, meanwhile func()) (r result, happened bool) {
	r, _ = f.trace(t, "local", func(c *call) bool {
		if !happened && when(c) {
			happened = true
			meanwhile()
		}
		return false
	})
	return r, happened
}

// nth is true for the nth of the calls that match, counted from 0.
func nth(n int, matches func(*call) bool) func(*call) bool {
	return func(c *call) bool {
		if !matches(c) {
			return false
		}
		n--
		return n == -1
	}
}
