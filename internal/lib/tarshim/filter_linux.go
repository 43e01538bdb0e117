package tarshim

import (
	"math"
	"runtime"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The offsets in the kernel's seccomp_data. Both architectures are little-endian.
const (
	numberOffset       = 0
	architectureOffset = 4
	argumentsOffset    = 16
	argumentSize       = 8
)

var architectures = map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}

var (
	allow = unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW}
	// skip returns the error number 0, so the call appears to succeed.
	skip = unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO}
)

// skipChownFrom makes fchown and fchownat do nothing in this thread if they name this ID or a higher one.
func skipChownFrom(id uint32) error {
	filter := slices.Concat(
		[]unix.SockFilter{load(architectureOffset), jump(unix.BPF_JEQ, architectures[runtime.GOARCH], 1, 0), allow},
		skipArgumentFrom(unix.SYS_FCHOWN, 1, id), skipArgumentFrom(unix.SYS_FCHOWN, 2, id),
		skipArgumentFrom(unix.SYS_FCHOWNAT, 2, id), skipArgumentFrom(unix.SYS_FCHOWNAT, 3, id),
		[]unix.SockFilter{allow},
	)
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	return nil
}

// skipArgumentFrom returns instructions that skip a call by one of its arguments, and otherwise go on to the next ones.
func skipArgumentFrom(call, argument, id uint32) []unix.SockFilter {
	return []unix.SockFilter{
		load(numberOffset),
		jump(unix.BPF_JEQ, call, 0, 4),
		load(argumentsOffset + argument*argumentSize),
		jump(unix.BPF_JEQ, math.MaxUint32, 2, 0), // -1 leaves the ID as it is
		jump(unix.BPF_JGE, id, 0, 1),
		skip,
	}
}

func load(offset uint32) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
}

func jump(comparison uint16, value uint32, ifTrue, ifFalse uint8) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_JMP | comparison, K: value, Jt: ifTrue, Jf: ifFalse}
}
