package build

import (
	"archive/tar"
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/users"
)

const gzipMagic = "\x1f\x8b"

// copier carries out one COPY, by Docker's rules: a folder's content is copied, and not the folder itself.
type copier struct {
	destination string
	// intoFolder is true if a source that is a file keeps its name.
	intoFolder bool
	// copiesLinks is false if a source may not be a symbolic link, because Docker would follow it.
	copiesLinks bool
	// owner is nil if the files belong to this process.
	owner *users.User
	// mode is nil if the files keep their own.
	mode *uint32

	// written maps names in the archive to paths, for hard links.
	written map[string]string
	// folders get their modes last, since they may be read-only.
	folders []folder
}

type folder struct {
	path   string
	header *tar.Header
}

func (s *steps) copy(step snapshotapi.Step, current *process.Runner) error {
	c, err := s.newCopier(step, current)
	if err != nil {
		return err
	}
	sources := step.Args[:len(step.Args)-1]
	if step.Files == "" {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: sources[0], Mode: 0o644, ModTime: time.Now()}
		return current.Files.WithWritableFolders(c.write(c.targetOf(sources[0]), header, strings.NewReader(step.Content)))
	}
	files := s.uploads[step.Files]
	if files == nil {
		return errors.New("its files have not arrived")
	}
	for _, source := range sources {
		if err := c.copySource(files, source); err != nil {
			return current.Files.WithWritableFolders(err)
		}
	}
	for _, made := range slices.Backward(c.folders) {
		if err := c.setMetadata(made.path, made.header); err != nil {
			return err
		}
	}
	return nil
}

func (s *steps) newCopier(step snapshotapi.Step, current *process.Runner) (*copier, error) {
	given := step.Args[len(step.Args)-1]
	c := &copier{
		destination: absolute(current.Files.Workdir, given), copiesLinks: s.recipe.E2B, written: map[string]string{},
	}
	info, err := os.Stat(c.destination)
	c.intoFolder = err == nil && info.IsDir() || len(step.Args) > 2 || strings.HasSuffix(given, "/") || path.Base(given) == "."
	if s.recipe.E2B {
		c.owner = current.Files.User
	}
	if step.User != "" {
		owner, err := s.runnerOf(withGroup(step.User))
		if err != nil {
			return nil, err
		}
		c.owner = owner.Files.User
	}
	if step.Mode != "" {
		mode, err := strconv.ParseUint(step.Mode, 8, 12)
		if err != nil {
			return nil, fmt.Errorf("the mode %.20q is not valid: give an octal number such as 0755", step.Mode)
		}
		c.mode = new(uint32(mode))
	}
	return c, nil
}

// withGroup gives a numeric owner the group of the same number, as Docker does.
func withGroup(owner string) string {
	if _, err := strconv.ParseUint(owner, 10, 32); err == nil {
		return owner + ":" + owner
	}
	return owner
}

func absolute(folder, name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join(folder, name)
}

// targetOf returns the path for a source that is no folder.
func (c *copier) targetOf(name string) string {
	if c.intoFolder {
		return path.Join(c.destination, path.Base(name))
	}
	return c.destination
}

// copySource copies all that a pattern matches. Only one with a wildcard may match nothing.
func (c *copier) copySource(files *upload, source string) error {
	entries, err := openArchive(files.Section(0, files.size))
	if err != nil {
		return err
	}
	pattern := snapshotapi.SplitPath(source)
	found := len(pattern) == 0 || strings.ContainsAny(source, "*?[")
	for {
		header, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF) && !found:
			return fmt.Errorf("there is no %.200q among its files: check the path, and .dockerignore", source)
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("its files are not a valid tar archive: %w", err)
		}
		names := snapshotapi.SplitPath(header.Name)
		isAbove := len(names) < len(pattern)
		if isAbove && header.Typeflag == tar.TypeSymlink && slices.Equal(names, pattern[:len(names)]) {
			return linkError(header)
		}
		if isAbove || !snapshotapi.Matches(pattern, names) || header.Typeflag == tar.TypeXGlobalHeader {
			continue
		}
		found = true
		if err := c.copyEntry(header, names[len(pattern):], entries); err != nil {
			return err
		}
	}
}

func openArchive(from io.Reader) (*tar.Reader, error) {
	buffered := bufio.NewReaderSize(from, 64<<10)
	if start, _ := buffered.Peek(len(gzipMagic)); string(start) != gzipMagic {
		return tar.NewReader(buffered), nil
	}
	unpacked, err := gzip.NewReader(buffered)
	if err != nil {
		return nil, fmt.Errorf("its files are not valid gzip: %w", err)
	}
	return tar.NewReader(unpacked), nil
}

// copyEntry copies an entry that is this far below a source.
func (c *copier) copyEntry(header *tar.Header, below []string, content io.Reader) error {
	switch {
	case len(below) > 0:
		return c.write(path.Join(c.destination, path.Join(below...)), header, content)
	case header.Typeflag == tar.TypeDir:
		return makeFolders(c.destination, c.owner)
	case header.Typeflag == tar.TypeSymlink && !c.copiesLinks:
		return linkError(header)
	}
	return c.write(c.targetOf(header.Name), header, content)
}

func linkError(header *tar.Header) error {
	return fmt.Errorf("the source %.200q is a symbolic link: name its target instead", header.Name)
}

func (c *copier) write(target string, header *tar.Header, content io.Reader) error {
	if header.Typeflag == tar.TypeDir {
		if info, err := os.Lstat(target); err != nil || info.IsDir() { // a link to a folder stays as it is
			c.folders = append(c.folders, folder{target, header})
		}
		return makeFolders(target, c.owner)
	}
	if err := makeFolders(path.Dir(target), c.owner); err != nil {
		return err
	}
	if err := unix.Unlink(target); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &fs.PathError{Op: "replace", Path: target, Err: err}
	}
	var err error
	switch header.Typeflag {
	case tar.TypeReg:
		err = writeFile(target, content)
		c.written[path.Clean(header.Name)] = target
	case tar.TypeSymlink:
		return errors.Join(os.Symlink(header.Linkname, target), chown(target, c.owner))
	case tar.TypeLink:
		return os.Link(c.written[path.Clean(header.Linkname)], target)
	default:
		err = fmt.Errorf("%.200q is not a file, a folder or a link: leave it out", header.Name)
	}
	if err != nil {
		return err
	}
	return c.setMetadata(target, header)
}

func writeFile(target string, content io.Reader) error {
	file, err := os.OpenFile(target, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}

func (c *copier) setMetadata(target string, header *tar.Header) error {
	mode := uint32(header.Mode & 0o7777)
	if c.mode != nil {
		mode = *c.mode
	}
	if err := chown(target, c.owner); err != nil { // first, because it clears the setuid bit
		return err
	}
	if err := unix.Chmod(target, mode); err != nil {
		return &fs.PathError{Op: "chmod", Path: target, Err: err}
	}
	return os.Chtimes(target, time.Time{}, header.ModTime)
}

// makeFolders gives an owner those folders of a path that did not exist.
func makeFolders(target string, owner *users.User) error {
	if info, err := os.Stat(target); err == nil && info.IsDir() {
		return nil
	}
	if err := makeFolders(path.Dir(target), owner); err != nil {
		return err
	}
	if err := os.Mkdir(target, 0o755); err != nil {
		return err
	}
	return chown(target, owner)
}

func chown(target string, owner *users.User) error {
	if owner == nil {
		return nil
	}
	return os.Lchown(target, int(owner.UID), int(owner.GID))
}
