package process

import (
	"fmt"
	"os"
	"path/filepath"
)

// Writer is a command that writes to disks.
type Writer struct {
	// ID stays the same while the command runs.
	ID any
	// Name is that of its first process.
	Name string
	// Written counts the bytes for all disks, including those of children that have ended.
	Written int64
	// Open has the paths of the files that it has open for writing.
	Open []string

	family *Family
}

// Writers returns the commands that run. Only PID 1 finds any.
func Writers() []Writer {
	var all []Writer
	for id, family := range families() {
		writer := Writer{ID: id, Name: family.first().name, family: family}
		for _, member := range family.members {
			restore := assumeOwnerOf(member.pid)
			writer.Written += int64(sumFields(member.pid, "io", "write_bytes:"))
			writer.Open = append(writer.Open, openForWriting(member.pid)...)
			restore()
		}
		all = append(all, writer)
	}
	return all
}

// Kill kills the whole command, and waits for its end.
func (w Writer) Kill() {
	w.family.killMembers()
	w.family.kill()
}

func openForWriting(pid int) (paths []string) {
	folder := fmt.Sprintf("/proc/%d/fd", pid)
	links, _ := os.ReadDir(folder) // it may have ended
	for _, link := range links {
		if info, err := link.Info(); err != nil || info.Mode()&0o200 == 0 { // the mode of a link shows how it was opened
			continue
		}
		if path, err := os.Readlink(filepath.Join(folder, link.Name())); err == nil && filepath.IsAbs(path) {
			paths = append(paths, path)
		}
	}
	return paths
}
