//go:build !linux

package filesystem

import "os"

// Only on Linux does the tool server act as other users.

func openFile(path string, flags int) (*os.File, error) { return os.OpenFile(path, flags, 0) }

func checkLinks(...string) error { return nil }
