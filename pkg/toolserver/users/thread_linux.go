package users

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// applyToThread makes raw system calls, because Go's wrappers change all threads. It sets the effective IDs, and not
// those for the file system alone, which gVisor lacks. The real and saved IDs stay root's, so the user's processes can
// neither signal nor trace the thread.
func (u *User) applyToThread() error {
	if err := setEffectiveID(unix.SYS_SETRESUID, 0); err != nil { // only root may make the other changes
		return err
	}
	groups := unsafe.Pointer(unsafe.SliceData(u.Groups)) //nolint:gosec // the kernel only reads it
	if _, _, errno := unix.RawSyscall(unix.SYS_SETGROUPS, uintptr(len(u.Groups)), uintptr(groups), 0); errno != 0 {
		return errno
	}
	if err := setEffectiveID(unix.SYS_SETRESGID, u.GID); err != nil {
		return err
	}
	return setEffectiveID(unix.SYS_SETRESUID, u.UID)
}

func setEffectiveID(call uintptr, id uint32) error {
	const unchanged = ^uintptr(0)
	if _, _, errno := unix.RawSyscall(call, unchanged, uintptr(id), unchanged); errno != 0 {
		return errno
	}
	return nil
}
