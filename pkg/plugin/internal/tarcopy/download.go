package tarcopy

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Download copies a file to a local path, or into it if that is a folder. It copies the content of a folder into the
// local folder. Nothing is put in place before tar has said which files it could read.
func (c Copier) Download(ctx context.Context, remote, local string) error {
	if local == "" {
		return errors.New("the local path is empty: write . for the current folder")
	}
	wantsContent := path.Base(remote) == "." // also of a folder that a link leads to
	remote = path.Clean(remote)
	folder, name := path.Split(remote)
	if wantsContent || name == "" || name == ".." {
		folder = remote
		name = "."
	}
	staging, err := makeStaging(local)
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(staging) }()
	archive := openStream(ctx, c, tarCommand("-cf", "-", "-C", operand(folder), operand(name)))
	defer archive.close()
	d := &download{root: name, local: local, staging: staging, warnings: c.Warnings, staged: map[string]string{}}
	d.noPreserve = c.NoPreserve
	if err := d.receive(tar.NewReader(archive)); err != nil {
		return fmt.Errorf("nothing was copied: %w", err)
	}
	outcome, err := archive.finish()
	if err != nil {
		return fmt.Errorf("nothing was copied: %w", err)
	}
	if len(d.entries) == 0 {
		return fmt.Errorf("%q was not copied: check that it is a file or a folder, and that it may be read", remote)
	}
	for _, name := range outcome.padded {
		if d.staged[name] == "" {
			return fmt.Errorf("nothing was copied, because tar could not read all of %q: copy again", name)
		}
	}
	if err := d.place(outcome.padded); err != nil {
		return err
	}
	return outcome.report(c.Warnings)
}

// makeStaging prefers the file system of the destination, so that the files can be renamed.
func makeStaging(local string) (string, error) {
	const prefix = ".sandbox-cp-"
	for folder := filepath.Clean(local); ; folder = filepath.Dir(folder) {
		if staging, err := os.MkdirTemp(folder, prefix); err == nil {
			return staging, nil
		}
		if info, err := os.Stat(folder); err == nil && info.IsDir() || folder == filepath.Dir(folder) {
			return os.MkdirTemp("", prefix)
		}
	}
}

// download holds the files of an archive in a staging folder. The archive is not trusted.
type download struct {
	// root is the name in the archive of what was asked for.
	root, local, staging string
	warnings             io.Writer
	noPreserve           bool

	entries []entry
	// staged has the path in staging for each file's name in the archive.
	staged map[string]string
}

type entry struct {
	// staged is empty for a folder.
	staged, destination string
	// name is the one in the archive. linkTo is that of an earlier file, if this is a hard link to it.
	name, linkTo string
}

func (d *download) receive(archive *tar.Reader) error {
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = d.add(header, archive)
		}
		if err != nil {
			return err
		}
	}
}

func (d *download) add(header *tar.Header, content io.Reader) error {
	e := entry{name: path.Clean(header.Name)}
	var valid bool
	e.destination, valid = d.destination(e.name, header.Typeflag == tar.TypeDir)
	switch {
	case !valid:
		fmt.Fprintf(d.warnings, "Warning: skipping %q, which is not a valid name within the destination\n", e.name)
		return nil
	case header.Typeflag == tar.TypeDir:
		d.entries = append(d.entries, e)
		return nil
	case header.Typeflag == tar.TypeLink && d.staged[path.Clean(header.Linkname)] != "":
		e.linkTo = path.Clean(header.Linkname)
		e.staged = filepath.Join(d.staging, strconv.Itoa(len(d.entries)))
		d.entries = append(d.entries, e)
		return copyFile(d.staged[e.linkTo], e.staged)
	case header.Typeflag == tar.TypeReg:
		e.staged = filepath.Join(d.staging, strconv.Itoa(len(d.entries)))
		d.entries = append(d.entries, e)
		d.staged[e.name] = e.staged
		return writeFile(e.staged, d.modeOf(header), content)
	default:
		fmt.Fprintf(d.warnings, "Warning: skipping %q, which is a link, a pipe or a device\n", e.name)
		return nil
	}
}

// destination returns the local path for a name in the archive, and reports whether it has one.
func (d *download) destination(name string, isFolder bool) (string, bool) {
	below := name
	switch {
	case name == d.root && (isFolder || !meansFolder(d.local)):
		return d.local, true
	case name != d.root && d.root != ".":
		var within bool
		if below, within = strings.CutPrefix(name, d.root+"/"); !within {
			return "", false
		}
	}
	native := filepath.FromSlash(below)
	valid := filepath.IsLocal(native) && filepath.ToSlash(native) == below && !leadsOut(d.local, native)
	return filepath.Join(d.local, native), valid
}

// leadsOut reports whether a link that a folder already has would take a name out of that folder.
func leadsOut(folder, name string) bool {
	root, err := os.OpenRoot(folder)
	if err != nil { // it does not exist yet
		return false
	}
	defer func() { _ = root.Close() }()
	_, err = root.Stat(name)
	_, fromSystem := errors.AsType[syscall.Errno](err) // package os does not export the error for an escape
	return err != nil && !fromSystem
}

func meansFolder(local string) bool {
	info, err := os.Stat(local)
	return err == nil && info.IsDir() || os.IsPathSeparator(local[len(local)-1])
}

// place moves the files to their destinations, except for those with these names in the archive.
func (d *download) place(except []string) error {
	skipped := map[string]bool{}
	for _, name := range except {
		skipped[name] = true
	}
	for _, e := range d.entries {
		if skipped[e.name] || skipped[e.linkTo] {
			continue
		}
		if err := e.place(); err != nil {
			return err
		}
	}
	return nil
}

// place writes into a file that exists, as cp does, so that it keeps its mode and its links.
func (e entry) place() error {
	if e.staged == "" {
		return os.MkdirAll(e.destination, 0o755)
	}
	if err := os.MkdirAll(filepath.Dir(e.destination), 0o755); err != nil {
		return err
	}
	if _, err := os.Lstat(e.destination); errors.Is(err, fs.ErrNotExist) && os.Rename(e.staged, e.destination) == nil {
		return nil
	}
	return copyFile(e.staged, e.destination)
}

func copyFile(from, to string) error {
	file, err := os.Open(from)
	if err != nil {
		return err
	}
	info, err := file.Stat()
	if err == nil {
		err = writeFile(to, info.Mode(), file)
	}
	return errors.Join(err, file.Close())
}

// modeOf returns the permissions of a new file, before the umask. Its owner must be able to move it into place.
func (d *download) modeOf(header *tar.Header) fs.FileMode {
	if d.noPreserve {
		return 0o666
	}
	return header.FileInfo().Mode().Perm() | 0o600
}

func writeFile(name string, mode fs.FileMode, content io.Reader) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}
