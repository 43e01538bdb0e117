package browser

import "golang.org/x/sys/unix"

// hideMemory keeps other processes of the same user from reading this one's memory. Chromium has no sandbox of its own in a restricted pod.
func hideMemory() error { return unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) }
