package filesystem

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// temporaryPrefix begins the names of files that are still being written.
	temporaryPrefix = ".sandbox-tools-"
	// replacementSuffix ends such a name just before the file replaces another. Nothing else tells a watcher whether a
	// rename has created its destination.
	replacementSuffix = ".replacement"
)

func isTemporary(name string) bool { return strings.HasPrefix(name, temporaryPrefix) }

var stagedName = regexp.MustCompile(
	`^` + regexp.QuoteMeta(temporaryPrefix) + `\d+(` + regexp.QuoteMeta(replacementSuffix) + `)?$`)

// IsStaged reports whether a name is one that this package gives to a file until it is complete.
func IsStaged(name string) bool { return isTemporary(name) && stagedName.MatchString(name) }

// staged is the new content of a file, in a temporary file beside it.
type staged struct {
	path string
	// old is the file at path, open for writing. It is nil if there is none, or if it is to be replaced in any case.
	old *os.File
	// temporary is empty once it has been renamed. It is elsewhere if the folder of path may not be written.
	temporary string
	elsewhere bool
	// content is the temporary file, open for reading. Another user who may write to the folder can put a link in its
	// place, so its mode and its content are never reached by its name.
	content *os.File
	// metadata is nil if the file keeps its own.
	metadata Metadata
}

// prepare refuses a path that is not a regular file, or makes the folders of one that does not exist.
func prepare(path string) (exists bool, _ error) {
	err := statRegular(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, os.MkdirAll(filepath.Dir(path), 0o755)
	}
	return err == nil, err
}

// stage receives the content, unless cat > path would fail.
func (s *staged) stage(content io.Reader) error {
	exists, err := prepare(s.path)
	if exists { // a rename would not mind that the file is read-only
		s.old, err = openFile(s.path, writeFlags)
	}
	if err != nil {
		return err
	}
	return s.receive(content)
}

// receive writes the temporary file.
func (s *staged) receive(content io.Reader) error {
	file, err := os.CreateTemp(filepath.Dir(s.path), temporaryPrefix)
	if s.old != nil && forbidsRename(err) {
		s.elsewhere = true
		file, err = os.CreateTemp("", temporaryPrefix)
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		failed.Path = s.path // the temporary name means nothing to the caller
	}
	if err != nil {
		return err
	}
	s.temporary = file.Name()
	if s.content, err = reopen(file); err == nil {
		_, err = io.Copy(file, whileSpaceLasts{content, file.Name()})
	}
	return errors.Join(err, file.Close())
}

// reopen opens a new file again, for reading. A program cannot be run while it is open for writing.
func reopen(file *os.File) (*os.File, error) {
	again, err := openFile(file.Name(), os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW)
	if err != nil {
		return nil, err
	}
	created, createdErr := file.Stat()
	opened, openedErr := again.Stat()
	if err = errors.Join(createdErr, openedErr); err == nil && !os.SameFile(created, opened) {
		err = refuse("a command has replaced the temporary file %s: stop that command", file.Name())
	}
	if err != nil {
		return nil, errors.Join(err, again.Close())
	}
	return again, nil
}

// close leaves nothing behind.
func (s *staged) close() {
	_ = s.old.Close() // it may be nil, or closed
	_ = s.content.Close()
	if s.temporary != "" {
		_ = os.Remove(s.temporary)
	}
}

// commit replaces the file atomically wherever a new file can be the same as the old one in all other respects.
// Otherwise it copies the content into the file. The caller holds the file's lock.
func (s *staged) commit(options WriteOptions) error {
	mode := fs.FileMode(0o644)
	before, err := os.Stat(s.path)
	exists := err == nil
	if exists {
		mode = before.Mode().Perm()
	}
	if options.Mode != nil {
		mode = *options.Mode
	}
	// A command may have replaced the file while the content arrived. A copy into the old one would then be lost.
	if opened, err := s.old.Stat(); err != nil || !exists || !os.SameFile(opened, before) {
		return s.rename(mode, options.ModTime)
	}
	if !s.elsewhere && s.canReplace(before) {
		if err := s.rename(mode, options.ModTime); !forbidsRename(err) {
			return err
		}
	}
	return s.overwrite(before, mode, options.ModTime)
}

// overwrite copies the content into the old file. If that fails, the file gets its metadata back.
func (s *staged) overwrite(before fs.FileInfo, mode fs.FileMode, modTime time.Time) (err error) {
	if s.metadata != nil {
		previous := readMetadata(s.path)
		defer func() {
			if err != nil {
				_ = previous.store(s.path) // the first error says more
			}
		}()
		if err := s.metadata.store(s.path); err != nil {
			return err
		}
	}
	if mode != before.Mode().Perm() {
		if err := s.old.Chmod(mode); err != nil {
			return err
		}
	}
	if err := errors.Join(copyInPlace(s.old, before.Size(), s.content), s.old.Close()); err != nil {
		return err
	}
	setModTime(s.path, modTime, unix.AT_SYMLINK_NOFOLLOW)
	return nil
}

func (s *staged) rename(mode fs.FileMode, modTime time.Time) error {
	if len(s.metadata) > 0 { // before the mode, which may forbid it
		if err := s.metadata.store(s.temporary); err != nil {
			return err
		}
	}
	if err := s.content.Chmod(mode); err != nil {
		return err
	}
	setModTime(s.temporary, modTime, unix.AT_SYMLINK_NOFOLLOW)
	if _, err := os.Lstat(s.path); err == nil {
		if err := os.Rename(s.temporary, s.temporary+replacementSuffix); err != nil {
			return err
		}
		s.temporary += replacementSuffix
	}
	if err := os.Rename(s.temporary, s.path); err != nil {
		return err
	}
	s.temporary = ""
	return nil
}

// setModTime does nothing for the zero time. Only the owner of a file may set its times, and that is no reason to fail
// a write. os.Chtimes would overflow after the year 2262.
func setModTime(path string, modTime time.Time, flags int) {
	if spec, err := unix.TimeToTimespec(modTime); err == nil && !modTime.IsZero() {
		_ = unix.UtimesNanoAt(unix.AT_FDCWD, path, []unix.Timespec{spec, spec}, flags)
	}
}

// canReplace reports whether the temporary file would have the old file's links, owner, group and extended attributes.
func (s *staged) canReplace(old fs.FileInfo) bool {
	group := uint32(os.Getegid())
	if folder, err := os.Stat(filepath.Dir(s.path)); err == nil && folder.Mode()&fs.ModeSetgid != 0 {
		group = folder.Sys().(*syscall.Stat_t).Gid
	}
	for _, name := range attributeNames(s.path) {
		replaced := s.metadata != nil && strings.HasPrefix(name, metadataPrefix)
		if !replaced && name != "security.selinux" { // every new file gets that one
			return false
		}
	}
	stat := old.Sys().(*syscall.Stat_t)
	return stat.Nlink == 1 && int(stat.Uid) == os.Geteuid() && stat.Gid == group
}

// forbidsRename reports whether an error means that the folder may not be written, or that the file is a mount or belongs to /proc.
func forbidsRename(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return errors.Is(err, fs.ErrPermission) || errno == syscall.EROFS || errno == syscall.EBUSY || errno == syscall.ENOENT
}

// copyInPlace writes the part beyond the old size first, so that a full disk leaves the old content as it is.
func copyInPlace(file *os.File, oldSize int64, staged *os.File) error {
	size, err := staged.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	copyRange := func(from, to int64) error {
		_, err := io.Copy(io.NewOffsetWriter(file, from), io.NewSectionReader(staged, from, to-from))
		return err
	}
	shared := min(oldSize, size)
	if err := copyRange(shared, size); err != nil {
		return errors.Join(err, file.Truncate(oldSize))
	}
	if err := copyRange(0, shared); err != nil {
		return err
	}
	return file.Truncate(size)
}
