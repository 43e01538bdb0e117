package users

import (
	"fmt"
	"os"
	"runtime"
)

// Assume gives the calling goroutine the user's permissions, and no capabilities unless it is root or has AllFiles,
// until the same goroutine calls restore. Goroutines that it starts do not get them. It holds a thread meanwhile, so it
// must not wait for a client.
//
// Assume panics rather than go on as root. That cannot happen to a user that has passed Check.
func (u *User) Assume() (restore func()) {
	if u == nil {
		return func() {}
	}
	restore, err := u.TryAssume()
	if err != nil {
		panic(err)
	}
	return restore
}

// Check refuses a user whom the kernel does not let this process become.
func (u *User) Check() error {
	restore, err := u.TryAssume()
	if err == nil {
		restore()
	}
	return err
}

// TryAssume is Assume for a user that has not been checked.
func (u *User) TryAssume() (restore func(), _ error) {
	runtime.LockOSThread()
	previous := ofThread()
	if err := u.applyToThread(); err != nil {
		_ = previous.applyToThread() // what fails now has not been changed
		runtime.UnlockOSThread()
		return nil, fmt.Errorf("switching to the user %.40q (uid %d, groups %v): %w: "+
			"a sandbox usually has only the IDs up to 65535", u.Name, u.UID, u.Groups, err)
	}
	return func() {
		if err := previous.applyToThread(); err != nil {
			panic(err) // the thread stays locked, so no other goroutine gets it
		}
		runtime.UnlockOSThread()
	}, nil
}

// Assumed reports whether the calling goroutine has assumed a user other than root.
func Assumed() bool { return os.Geteuid() != os.Getuid() }

func ofThread() *User {
	user := &User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}
	groups, _ := os.Getgroups() // it fails only for a buffer that is too small
	for _, group := range groups {
		user.Groups = append(user.Groups, uint32(group))
	}
	return user
}
