package cleaning

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// layoutFlags are FS_INDEX_FL, FS_EXTENT_FL and FS_INLINE_DATA_FL, which ext4 changes by itself.
const layoutFlags = 0x1000 | 0x80000 | 0x10000000

func isMount(path string) (bool, error) {
	var status unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, 0, &status)
	if err == nil && status.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT == 0 {
		err = errors.New("the kernel does not report mount points: use Linux 5.8 or later")
	}
	return status.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0, err
}

// flagsOf returns zero on a file system without flags.
func flagsOf(file *os.File) uint32 {
	flags, _ := unix.IoctlGetUint32(int(file.Fd()), unix.FS_IOC_GETFLAGS)
	return flags &^ layoutFlags
}

func setFlags(file *os.File, flags uint32) {
	if now, err := unix.IoctlGetUint32(int(file.Fd()), unix.FS_IOC_GETFLAGS); err == nil {
		_ = unix.IoctlSetPointerInt(int(file.Fd()), unix.FS_IOC_SETFLAGS, int(now&layoutFlags|flags))
	}
}

func (o ipcObject) remove() error {
	call := map[string]uintptr{"msg": unix.SYS_MSGCTL, "sem": unix.SYS_SEMCTL, "shm": unix.SYS_SHMCTL}[o.kind]
	// The command is the second or third argument. IPC_RMID is zero, and ignores the other.
	if _, _, errno := unix.Syscall(call, uintptr(o.id), unix.IPC_RMID, unix.IPC_RMID); errno != 0 {
		return errno
	}
	return nil
}
