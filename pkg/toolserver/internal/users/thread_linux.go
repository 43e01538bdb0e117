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
	if err := setEffectiveID(unix.SYS_SETRESUID, u.UID); err != nil || !u.AllFiles || u.UID == 0 {
		return err
	}
	return raiseFileCapabilities()
}

// raiseFileCapabilities lasts until the thread's user changes again.
func raiseFileCapabilities() error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return err
	}
	sets[0].Effective = sets[0].Permitted & (1<<unix.CAP_CHOWN | 1<<unix.CAP_DAC_OVERRIDE | 1<<unix.CAP_FOWNER)
	return unix.Capset(&header, &sets[0])
}

func setEffectiveID(call uintptr, id uint32) error {
	const unchanged = ^uintptr(0)
	if _, _, errno := unix.RawSyscall(call, unchanged, uintptr(id), unchanged); errno != 0 {
		return errno
	}
	return nil
}
