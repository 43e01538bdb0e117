package archive

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// destination is the name that an entry of an archive gets, in the place of whatever has it.
type destination struct {
	handle
	areas    *layout
	metadata *metadata
}

// replace calls create, and again after it has removed what is in the way.
func (d destination) replace(create func() error) error {
	err := create()
	if !errors.Is(err, unix.EEXIST) {
		return err
	}
	if err := d.clear(); err != nil {
		return err
	}
	return create()
}

// clear frees the name. Another user's directory that cannot be emptied is renamed, as it must have been in the source.
// It gets the name of an unfinished upload, which later archives leave out.
func (d destination) clear() error {
	err := d.remove(d.areas)
	if errors.Is(err, fs.ErrPermission) && d.areas == nil &&
		unix.Renameat(d.dir, d.name, d.dir, fmt.Sprint(".sandbox-tools-", rand.Uint32())) == nil {
		return nil
	}
	return err
}

// create is replace for a file without content.
func (d destination) create(create func() error) error {
	if err := d.replace(create); err != nil {
		return err
	}
	return d.setMetadata(d.metadata)
}

// makeDirectory keeps a directory that exists, with its files, and makes it writable.
func (d destination) makeDirectory() (existed bool, _ error) {
	s, err := d.stat()
	existed = err == nil && s.isDirectory()
	// Without capabilities, the only way to become a directory's owner is to make it anew, as the source has done.
	if existed && !s.isOwn() && d.metadata.uid == os.Geteuid() && !d.areas.isMount() {
		// The source cannot have emptied one that it may not write, so it has renamed it.
		renamed := d.areas == nil && errors.Is(unix.Faccessat(d.dir, d.name, unix.W_OK, unix.AT_EACCESS), unix.EACCES)
		existed = !renamed && d.removeEmptyDirectory() != nil
	}
	if !existed {
		if err := d.replace(func() error { return unix.Mkdirat(d.dir, d.name, 0o700) }); err != nil {
			return false, err
		}
		if s, err = d.stat(); err != nil { // a default ACL may have withheld permissions
			return false, err
		}
	}
	d.allowOwner(&s, 0o700)
	return existed, nil
}

// writeRegular has fill write the content to an empty file.
func (d destination) writeRegular(fill func(*os.File) error) error {
	file, err := d.openEmpty()
	if err != nil {
		return err
	}
	if err := errors.Join(fill(file), file.Close()); err != nil {
		return err
	}
	return d.setMetadata(d.metadata)
}

// openEmpty prefers a new file, because the old one may have other names that must keep their content.
func (d destination) openEmpty() (file *os.File, _ error) {
	const overwrite = unix.O_WRONLY | unix.O_TRUNC
	old, err := d.stat()
	isRegular := err == nil && old.kind() == unix.S_IFREG
	// Without capabilities, a new file could not be given to the old one's owner.
	sameOwnerAndMode := int(old.Uid) == d.metadata.uid && old.permissions() == d.metadata.mode
	if isRegular && !old.isOwn() && !old.isLinked() && sameOwnerAndMode {
		if file, err := d.openFile(overwrite); err == nil {
			return file, nil
		}
	}
	err = d.replace(func() (err error) {
		file, err = d.openFile(unix.O_WRONLY | unix.O_CREAT | unix.O_EXCL)
		return err
	})
	if isRegular && errors.Is(err, fs.ErrPermission) { // its directory is not writable
		d.allowOwner(&old, 0o600)
		return d.openFile(overwrite)
	}
	return file, err
}

func writeContent(file *os.File, header *tar.Header, content io.Reader, buffer []byte) error {
	if header.Typeflag != typeSparse {
		_, err := io.CopyBuffer(io.NewOffsetWriter(file, 0), content, buffer) // the file itself would ignore the buffer
		return err
	}
	size, err := strconv.ParseInt(header.PAXRecords[sizeKey], 10, 64)
	if err != nil {
		return errors.New("the archive does not have its size")
	}
	return writeExtents(file, size, content, buffer)
}

// link makes a hard link to a path below the root, or a copy if this user may not.
func (d destination) link(root int, path string) error {
	names, err := splitPath(path)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		return errors.New("the archive links it to the root directory")
	}
	target, release, err := resolve(root, names)
	if err != nil {
		return fmt.Errorf("finding the file to which it is linked: %w", err)
	}
	defer release()
	s, err := target.stat()
	if err != nil {
		return fmt.Errorf("finding the file to which it is linked: %w", err)
	}
	if old, err := d.stat(); err == nil && inodeOf(&old) == inodeOf(&s) {
		return nil
	}
	err = d.replace(func() error { return unix.Linkat(target.dir, target.name, d.dir, d.name, 0) })
	if s.kind() != unix.S_IFREG || !errors.Is(err, fs.ErrPermission) && !errors.Is(err, unix.EXDEV) {
		return err
	}
	relock := target.unlock()
	original, err := target.openFile(unix.O_RDONLY)
	relock()
	if err != nil {
		return err
	}
	defer func() { _ = original.Close() }()
	return d.writeRegular(func(file *os.File) error {
		_, err := io.Copy(file, original)
		return err
	})
}
