package filesystem

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// maxEdited is the size of the largest file that can be edited. It is held in memory twice.
const maxEdited = 8 << 20

// writeFlags open a path that followLinks has returned. A link that is there by now has not passed its checks.
const writeFlags = os.O_WRONLY | syscall.O_NONBLOCK | syscall.O_NOFOLLOW

// WriteOptions are the attributes that a written file gets.
type WriteOptions struct {
	// Mode is nil if the file keeps its own. A new one then gets 0644.
	Mode *fs.FileMode
	// ModTime is zero for the current time.
	ModTime time.Time
	// Metadata replaces all that the file has. It is nil if the file keeps its own.
	Metadata Metadata
}

// locks keep a write from landing in the middle of another write or of an edit, which would undo it. They are not held
// while content arrives, and there are many, so that a large file rarely delays another.
var locks [64]sync.Mutex

// editing allows one edit at a time, for the memory that it takes.
var editing sync.Mutex

// lock chooses by the last name, which all paths of a file have in common. Files with hard links share one lock.
func lock(path string) (unlock func()) {
	name := filepath.Base(path)
	if info, err := os.Lstat(path); err == nil && info.Sys().(*syscall.Stat_t).Nlink > 1 {
		name = ""
	}
	chosen := &locks[crc32.ChecksumIEEE([]byte(name))%uint32(len(locks))]
	chosen.Lock()
	return chosen.Unlock
}

// Write gives a file new content, with the outcome of cat > file, and makes missing folders. If the content cannot be
// read to its end, the old file stays as it is.
func (f *Files) Write(path string, content io.Reader, options WriteOptions) error {
	if err := options.Metadata.check(); err != nil {
		return err
	}
	turn := awaitTurn(f.User)
	defer turn.end()
	path, err := f.followLinks(f.Resolve(path))
	if err != nil {
		return err
	}
	s := &staged{path: path, metadata: options.Metadata}
	defer s.close()
	if err := s.stage(pausing{turn: turn, Reader: content}); err != nil {
		return err
	}
	unlock, _ := lockShared(s.path) // like cat, it does not fail because of a program's lock
	defer unlock()
	if f.User != nil && f.User.AllFiles {
		_ = s.old.Chown(int(f.User.UID), int(f.User.GID)) // it may be nil, or a mount whose owner cannot change
	}
	return s.commit(options)
}

// Append adds to the end of a file, which it makes if necessary, and returns its new size. mode is as for Write.
func (f *Files) Append(path string, data []byte, mode *fs.FileMode) (size int64, err error) {
	defer awaitTurn(f.User).end()
	path, err = f.followLinks(f.Resolve(path))
	if err != nil {
		return 0, err
	}
	unlock, _ := lockShared(path)
	defer unlock()
	if _, err := prepare(path); err != nil {
		return 0, err
	}
	if err := checkSpace(path); err != nil && len(data) > 0 {
		return 0, err
	}
	initialMode := fs.FileMode(0o644)
	if mode != nil {
		initialMode = *mode
	}
	file, err := os.OpenFile(path, writeFlags|os.O_CREATE|os.O_APPEND, initialMode)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if mode != nil {
		if err := file.Chmod(*mode); err != nil {
			return 0, err
		}
	}
	if _, err := file.Write(data); err != nil {
		return 0, err
	}
	return file.Seek(0, io.SeekEnd)
}

// Edit writes what change makes of a file's content. No other write comes between, and lockShared says how far that
// holds for those of other sandboxes.
func (f *Files) Edit(path string, change func(content []byte) ([]byte, error)) error {
	editing.Lock()
	defer editing.Unlock()
	defer awaitTurn(f.User).end()
	path, err := f.followLinks(f.Resolve(path))
	if err != nil {
		return err
	}
	unlock, locked := lockShared(path)
	defer unlock()
	if !locked {
		return refuse("%s was not changed, because another program has locked it: try again", path)
	}
	content, err := readStart(path, maxEdited+1)
	if err != nil {
		return err
	}
	if len(content) > maxEdited {
		return refuse("%s is larger than 8 MiB: edit it with run_command", path)
	}
	content, err = change(content)
	if err != nil {
		return fmt.Errorf("%s was not changed: %w", path, err)
	}
	s := &staged{path: path}
	defer s.close()
	if err = s.stage(bytes.NewReader(content)); err == nil {
		err = s.commit(WriteOptions{})
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

// Replace writes one of the tool server's own files by rename, so that nobody sees half of it. It does not wait for the
// disk, which would delay every cold start.
func Replace(path string, content io.Reader, mode fs.FileMode) error {
	return replace(path, content, mode, time.Time{}, nil)
}

// replace puts a new file in the place of whatever has its name, also a link or a read-only file.
func replace(path string, content io.Reader, mode fs.FileMode, modTime time.Time, metadata Metadata) error {
	s := &staged{path: path, metadata: metadata}
	defer s.close()
	if err := s.receive(content); err != nil {
		return err
	}
	defer lock(path)()
	return s.rename(mode, modTime)
}
