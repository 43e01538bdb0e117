package archive

import (
	"archive/tar"
	"context"
	"errors"
	"io"
	"io/fs"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

var (
	errDevice     = errors.New("a snapshot cannot keep a device: remove it")
	errUnreadable = errors.New("the sandbox's user may not read it, and cannot change its mode: " +
		"remove it, or move it back to where the image has it")
)

// TakeOptions are the choices of Take.
type TakeOptions struct {
	// OmitUnreadable leaves out other users' files that this one may not read. Otherwise they are an error.
	OmitUnreadable bool
}

// Take writes an archive of the volumes, and of all that differs from the Baseline. After an error, the output lacks
// its end, so that Apply refuses it. omitted is the text of snapshotapi.OmittedTrailer.
func (b *Baseline) Take(ctx context.Context, out io.Writer, options TakeOptions) (omitted string, _ error) {
	w := &walker{ctx: ctx, options: options}
	if err := w.write(b, out); err != nil {
		return "", err
	}
	return w.omitted.String(), nil
}

// Write is Take with the default options, for a caller that does not report what was omitted.
func (b *Baseline) Write(ctx context.Context, out io.Writer) error {
	_, err := b.Take(ctx, out, TakeOptions{})
	return err
}

func (w *walker) write(b *Baseline, out io.Writer) error {
	areas, err := b.tree.readLayout()
	if err != nil {
		return err
	}
	root, err := b.tree.openRoot()
	if err != nil {
		return err
	}
	defer closeDirectory(root)
	compressor, err := zstd.NewWriter(out,
		zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(2))
	if err != nil {
		return err
	}
	defer compressor.Reset(io.Discard) // this waits for its goroutines, which may be writing
	for _, at := range areas.excluded(nil) {
		if mayHaveChanges(root, at, (*b.excluded)[at.path()]) {
			w.omitted.add(at)
		}
	}
	w.entries = newEntryWriter(w.ctx, compressor, newLinks(root, b.root.listing))
	if err := w.entries.tar.WriteHeader(globalHeader(b.Template)); err != nil {
		return err
	}
	if err := w.visit(itself(root), nil, areas, b.root); err != nil {
		return err
	}
	for _, names := range b.tree.volumes {
		if err := w.visitVolume(root, names, areas); err != nil {
			return err
		}
	}
	if err := w.entries.tar.Close(); err != nil {
		return err
	}
	return compressor.Close()
}

// walker compares the files with a Baseline.
type walker struct {
	ctx     context.Context
	options TakeOptions
	entries *entryWriter
	omitted omissions
	// pending are the directories above the current file that are not in the archive yet.
	pending []pendingDirectory
}

type pendingDirectory struct {
	fd     int
	at     *location
	status *status
}

func (w *walker) visitVolume(root int, names []string, areas *layout) error {
	at := locationOf(names)
	h, release, err := resolve(root, names)
	if err != nil {
		return failedAt(at, err)
	}
	defer release()
	for _, name := range names {
		areas = areas.child(name)
	}
	return failedAt(at, w.compare(h, at, areas, listed{}))
}

// visit writes the changes at and below a path. A file that has gone since its directory was read counts as removed.
func (w *walker) visit(h handle, at *location, areas *layout, old listed) error {
	err := w.compare(h, at, areas, old)
	_, fromBelow := errors.AsType[*fileError](err)
	switch {
	case fromBelow:
	case errors.Is(err, fs.ErrNotExist):
		err = w.remove(at, old)
	case errors.Is(err, fs.ErrPermission) && w.options.OmitUnreadable:
		w.omitted.add(at)
		return nil
	case errors.Is(err, fs.ErrPermission):
		err = errUnreadable
	}
	return failedAt(at, err)
}

func (w *walker) compare(h handle, at *location, areas *layout, old listed) error {
	s, err := h.stat()
	switch {
	case err != nil:
		return err
	case s.isDirectory():
		return w.compareDirectory(h, at, areas, old, &s)
	case stampOf(&s) == old.stamp:
		return nil
	case s.kind() == unix.S_IFSOCK:
		return w.remove(at, old)
	}
	if err := w.writePending(); err != nil {
		return err
	}
	return w.entries.writeFile(h, at, &s)
}

func (w *walker) compareDirectory(h handle, at *location, areas *layout, old listed, s *status) error {
	wasInaccessible := old.listing != nil && old.listing.inaccessible
	dir, err := h.readDirectory()
	if wasInaccessible && errors.Is(err, fs.ErrPermission) {
		if h.mayHideChanges() {
			w.omitted.add(at)
		}
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.close()
	if wasInaccessible { // nothing is known about what the image has in it
		if err := w.remove(at, old); err != nil {
			return err
		}
	}
	w.pending = append(w.pending, pendingDirectory{fd: dir.fd, at: at, status: s})
	defer func() { w.pending = w.pending[:max(len(w.pending)-1, 0)] }()
	if wasInaccessible || stampOf(s) != old.stamp {
		if err := w.writePending(); err != nil {
			return err
		}
	}
	return w.compareChildren(dir, at, areas, old.listing.entries())
}

// compareChildren merges the sorted names that a directory has with those that it had.
func (w *walker) compareChildren(dir *contents, at *location, areas *layout, before []listed) error {
	for names := dir.names; len(names) > 0 || len(before) > 0; {
		var old listed
		if len(before) > 0 && (len(names) == 0 || before[0].name <= names[0]) {
			old = before[0]
			before = before[1:]
		}
		name := old.name
		if len(names) > 0 && (name == "" || name == names[0]) {
			name = names[0]
			names = names[1:]
		}
		if err := w.ctx.Err(); err != nil {
			return err
		}
		if areas.child(name).isBoundary() || filesystem.IsStaged(name) {
			continue
		}
		if err := w.visit(handle{dir: dir.fd, name: name}, at.child(name), areas.child(name), old); err != nil {
			return err
		}
	}
	return nil
}

// remove writes a removal if the image has the path.
func (w *walker) remove(at *location, old listed) error {
	if old.stamp == 0 {
		return nil
	}
	if err := w.writePending(); err != nil {
		return err
	}
	return w.entries.tar.WriteHeader(newHeader(typeRemoved, at, &metadata{}))
}

func (w *walker) writePending() error {
	for _, dir := range w.pending {
		m, err := itself(dir.fd).readMetadata(dir.status)
		if err == nil {
			err = w.entries.tar.WriteHeader(newHeader(tar.TypeDir, dir.at, m))
		}
		if err != nil {
			return failedAt(dir.at, err)
		}
	}
	w.pending = w.pending[:0]
	return nil
}
