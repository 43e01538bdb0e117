//go:build !linux

package filesystem

import "os"

// Only on Linux does the tool server act as other users.

func openFile(path string, flags int) (*os.File, error) { return os.OpenFile(path, flags, 0) }

// Locate opens a path.
func Locate(path string) (*os.File, error) { return os.Open(path) }

func checkLinks(string) error { return nil }
