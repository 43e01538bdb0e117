package archive

import (
	"archive/tar"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"
)

// ErrIncomplete means that an archive has not arrived in full. Applying it again can succeed.
var ErrIncomplete = errors.New("the archive has ended early")

var errMount = errors.New("this sandbox has a mount there that the snapshot's source did not have: " +
	"give the class the same volumes as then")

var errHiddenLink = errors.New("it is a hard link to a file that a volume of this sandbox hides: " +
	"mount the volume at another path")

// ApplyOptions are the choices of Apply.
type ApplyOptions struct {
	// KeepVolumes leaves the volumes as they are. Otherwise those that the archive has become equal to it.
	KeepVolumes bool
	// OnTemplate, unless it is nil, is called with the archive's Baseline.Template before any file is changed.
	OnTemplate func(string)
}

// Apply changes a Tree that is as the image has it, or that an earlier Apply of the same archive has left. It succeeds
// only after it has read the input to its end.
func (t *Tree) Apply(in io.Reader, options ApplyOptions) error {
	source := &source{reader: in}
	decompressor, err := zstd.NewReader(source, zstd.WithDecoderMaxWindow(window), zstd.WithDecoderConcurrency(2))
	if err != nil {
		return err
	}
	err = t.applyAll(tar.NewReader(decompressor), options)
	if err == nil {
		_, err = io.Copy(io.Discard, decompressor) // the checksum comes last
	}
	decompressor.Close() // its goroutine has read ahead
	switch {
	case source.err != nil && (err == nil || errors.Is(err, source.err) || isEarlyEnd(err)):
		return fmt.Errorf("%w: %w", ErrIncomplete, source.err)
	case isEarlyEnd(err):
		return ErrIncomplete
	}
	return err
}

func isEarlyEnd(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }

// source remembers why its input has failed. Between two frames, zstd takes a broken connection for the end.
type source struct {
	reader io.Reader
	err    error
}

func (s *source) Read(data []byte) (int, error) {
	n, err := s.reader.Read(data)
	if err != io.EOF {
		s.err = cmp.Or(s.err, err)
	}
	return n, err
}

func (t *Tree) applyAll(entries *tar.Reader, options ApplyOptions) error {
	header, err := entries.Next()
	if err != nil {
		return err
	}
	if err := checkGlobalHeader(header); err != nil {
		return err
	}
	if options.OnTemplate != nil {
		options.OnTemplate(header.PAXRecords[templateKey])
	}
	areas, err := t.readLayout()
	if err != nil {
		return err
	}
	root, err := t.openRoot()
	if err != nil {
		return err
	}
	a := &applier{options: options, buffer: make([]byte, bufferSize)}
	a.open = []*openDirectory{{handle: itself(root), fd: root, areas: areas, relock: func() {}}}
	defer a.close()
	for {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return a.leaveUntil(0)
		}
		if err != nil {
			return err
		}
		if err := a.apply(header, entries); err != nil {
			return err
		}
	}
}

// applier applies entries in the order of an archive.
type applier struct {
	options ApplyOptions
	// open has the root, and the directories from there to the latest entry.
	open   []*openDirectory
	buffer []byte
}

type openDirectory struct {
	handle
	fd    int
	at    *location
	areas *layout
	// metadata is set when the directory is left, because each entry changes its time and needs it writable. It is nil
	// if the directory only leads to a volume.
	metadata *metadata
	// surplus has the names in a volume's directory that the archive has not mentioned so far.
	surplus map[string]bool
	relock  func()
}

func (d *openDirectory) close() {
	d.relock()
	closeDirectory(d.fd)
}

func (a *applier) close() {
	for _, dir := range a.open {
		dir.close()
	}
}

func (a *applier) apply(header *tar.Header, content io.Reader) error {
	names, err := splitPath(header.Name)
	if err != nil {
		return err
	}
	if err := a.applyAt(names, header, content); err != nil {
		return failedAt(locationOf(names), err)
	}
	return nil
}

func (a *applier) applyAt(names []string, header *tar.Header, content io.Reader) error {
	m, err := metadataOf(header)
	if err != nil {
		return err
	}
	root := a.open[0]
	where := root.areas.areaOf(names)
	switch {
	case where == inOtherMount:
		return errMount
	case where == inIgnored, where == inDataVolume, where == inVolume && a.options.KeepVolumes:
		return nil
	case header.Typeflag == tar.TypeLink && root.areas.areaOf(strings.Split(header.Linkname, "/")) == inDataVolume:
		return errHiddenLink
	case len(names) == 0 && header.Typeflag != tar.TypeDir:
		return errors.New("the archive replaces the root directory")
	case len(names) == 0:
		root.metadata = m
		s, err := root.stat()
		root.allowOwner(&s, 0o700)
		return err
	}
	parent, err := a.moveTo(names[:len(names)-1])
	if err != nil {
		return err
	}
	name := names[len(names)-1]
	delete(parent.surplus, name)
	to := destination{handle: handle{dir: parent.fd, name: name}, areas: parent.areas.child(name), metadata: m}
	switch header.Typeflag {
	case typeRemoved:
		return to.clear()
	case tar.TypeDir:
		return a.applyDirectory(to, where)
	case tar.TypeReg, typeSparse:
		return to.writeRegular(func(file *os.File) error { return writeContent(file, header, content, a.buffer) })
	case tar.TypeLink:
		return to.link(root.fd, header.Linkname)
	case tar.TypeSymlink:
		return to.create(func() error { return unix.Symlinkat(header.Linkname, to.dir, to.name) })
	case tar.TypeFifo:
		return to.create(to.makeFIFO)
	}
	return fmt.Errorf("the archive has an entry of the unknown type %+q", header.Typeflag)
}

// moveTo leaves and enters directories until the one with this path is the innermost, and returns it.
func (a *applier) moveTo(names []string) (*openDirectory, error) {
	shared := 0
	for shared < len(names) && shared+1 < len(a.open) && a.open[shared+1].name == names[shared] {
		shared++
	}
	if err := a.leaveUntil(shared + 1); err != nil {
		return nil, err
	}
	for _, name := range names[shared:] { // only a volume comes without its parents
		_ = unix.Mkdirat(a.innermost().fd, name, 0o755) // it exists, unless the class has lost the volume
		if err := a.enter(name); err != nil {
			return nil, err
		}
	}
	return a.innermost(), nil
}

func (a *applier) innermost() *openDirectory { return a.open[len(a.open)-1] }

func (a *applier) enter(name string) error {
	parent := a.innermost()
	h := handle{dir: parent.fd, name: name}
	fd, err := h.open(openForSearch)
	if err != nil {
		return err
	}
	dir := &openDirectory{handle: h, fd: fd, at: parent.at.child(name), areas: parent.areas.child(name)}
	dir.relock = h.unlock() // one that leads to a volume already has its final mode
	a.open = append(a.open, dir)
	return nil
}

func (a *applier) applyDirectory(to destination, where area) error {
	existed, err := to.makeDirectory()
	if err != nil {
		return err
	}
	if err := a.enter(to.name); err != nil {
		return err
	}
	dir := a.innermost()
	dir.metadata = to.metadata
	if !existed || where != inVolume {
		return nil
	}
	// An archive has no removals for a volume, and the start of a container puts files there, such as those of a home.
	present, err := to.readDirectory()
	if err != nil {
		return err
	}
	defer present.close()
	dir.surplus = map[string]bool{}
	for _, name := range present.names {
		dir.surplus[name] = true
	}
	return nil
}

// leaveUntil finishes the innermost directories until this many are open.
func (a *applier) leaveUntil(count int) error {
	for len(a.open) > count {
		dir := a.innermost()
		if err := dir.finish(); err != nil {
			return failedAt(dir.at, err)
		}
		dir.close()
		a.open = a.open[:len(a.open)-1]
	}
	return nil
}

func (d *openDirectory) finish() error {
	for name := range d.surplus {
		// What the container runtime has made there, such as a mount point or the working directory, may have to stay.
		err := handle{dir: d.fd, name: name}.remove(d.areas.child(name))
		if err != nil && !errors.Is(err, errMount) && !errors.Is(err, fs.ErrPermission) {
			return failedAt(d.at.child(name), err)
		}
	}
	if d.metadata == nil {
		return nil
	}
	return d.setMetadata(d.metadata)
}
