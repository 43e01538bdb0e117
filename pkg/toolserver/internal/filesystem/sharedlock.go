package filesystem

import (
	"errors"
	"os"
	"syscall"
	"time"
)

const (
	// sharedLockWait is far longer than an edit takes, so only a program of the user's own can exceed it.
	sharedLockWait = 3 * time.Second
	sharedLockPoll = 2 * time.Millisecond
)

// lockShared is lock for a file that other sandboxes may write too, through a volume. It reports false if somebody has
// held the file's flock for too long. The caller must unlock in either case.
func lockShared(path string) (unlock func(), locked bool) {
	unlockOwn := lock(path)
	for deadline := time.Now().Add(sharedLockWait); time.Now().Before(deadline); time.Sleep(sharedLockPoll) {
		if file, busy := tryFlock(path); !busy {
			return func() {
				_ = file.Close() // it may be nil
				unlockOwn()
			}, true
		}
	}
	return unlockOwn, false
}

// tryFlock returns nil if there is no file that could be written, which the caller will find out for itself.
func tryFlock(path string) (_ *os.File, busy bool) {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return nil, false
	}
	file, err := os.OpenFile(path, writeFlags, 0) // NFS locks only a file that is open for writing
	if err != nil {
		return nil, false
	}
	err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) || !hasName(file, path) { // whoever held the lock has replaced the file
		_ = file.Close()
		return nil, true
	}
	return file, false
}

func hasName(file *os.File, path string) bool {
	opened, openedErr := file.Stat()
	named, namedErr := os.Lstat(path)
	return openedErr == nil && namedErr == nil && os.SameFile(opened, named)
}
