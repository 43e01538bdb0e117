package filesystem

import (
	"cmp"
	"io"
	"io/fs"
	"os"
)

// plainFiles reads paths as the process does: relative to its working directory, and with no meaning for ~.
var plainFiles = &Files{Home: "~"}

// Deprecated: Use Files.List.
func List(folder string, depth int) ([]Entry, error) { return plainFiles.List(folder, depth) }

// Deprecated: Use Files.Write.
func Write(path string, content io.Reader, mode *fs.FileMode) error {
	return plainFiles.Write(path, content, WriteOptions{Mode: mode})
}

// Deprecated: Use Files.Move.
func Move(from, to string) error { return plainFiles.Move(from, to) }

// Deprecated: Use Files.Remove.
func RemoveTree(root string) error { return removeTree(root) }

// Deprecated: Use Files.Pack.
func Pack(to io.Writer, folder string) error { return plainFiles.Pack(to, folder) }

// Deprecated: Use Files.Unpack.
func Unpack(from io.Reader, folder string) error { return plainFiles.Unpack(from, folder) }

// Deprecated: Use Files.Stat or Files.Open.
func StatRegular(path string) (fs.FileInfo, error) {
	if err := statRegular(path); err != nil {
		return nil, err
	}
	return os.Stat(path)
}

// Deprecated: Use Files.Write, which follows links itself.
func FollowLinks(path string) string {
	target, _ := plainFiles.followLinks(path)
	return cmp.Or(target, path)
}

// Deprecated: Use Files.Watch. MaxWatchers now applies to the whole process.
type Watchers struct{}

// Deprecated: Use Files.Watch.
func (*Watchers) Watch(folder string, recursive bool) (*Watcher, error) {
	return plainFiles.Watch(folder, WatchOptions{Recursive: recursive})
}
