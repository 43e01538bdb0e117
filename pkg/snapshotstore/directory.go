package snapshotstore

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// partialPrefix begins the name of an unfinished archive. No namespace has such a name.
const partialPrefix = ".partial-"

// maxReserve bounds the space for suspensions, because a volume may report the size of its node's whole disk.
const maxReserve = 5 << 30

// directory keeps each archive in the file NAMESPACE/UID.
type directory struct {
	root   string
	statfs func(string, *syscall.Statfs_t) error
	// folders keeps a namespace's folder from being removed just before an archive is moved into it.
	folders sync.Mutex
}

// openDirectory cleans up after a crash. It needs no free space, so a full store can start and delete archives.
func openDirectory(root string) (*directory, error) {
	if err := os.MkdirAll(root, 0o770); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(root)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, entry := range entries {
		path := filepath.Join(root, entry.Name())
		switch {
		case strings.HasPrefix(entry.Name(), partialPrefix):
			errs = append(errs, removeFile(path))
		case entry.IsDir() && isNamespace(entry.Name()):
			errs = append(errs, syncFolder(path)) // a repeated take will report what is in it as durable
			removeIfEmpty(path)
		}
	}
	d := &directory{root: root, statfs: syscall.Statfs}
	errs = append(errs, syncFolder(root), d.tryWriting())
	return d, errors.Join(errs...)
}

func (d *directory) path(key snapshotapi.Key) string {
	return filepath.Join(d.root, key.Namespace, key.UID)
}

// tryWriting returns an error if the directory is not writable, unless it is only full.
func (d *directory) tryWriting() error {
	probe, err := d.create(context.Background(), snapshotapi.Key{})
	if err == nil {
		return probe.discard()
	}
	if d.cause(err) == snapshotapi.Full {
		return nil
	}
	return err
}

func (d *directory) create(_ context.Context, key snapshotapi.Key) (upload, error) {
	file, err := os.CreateTemp(d.root, partialPrefix)
	if err != nil {
		return nil, err
	}
	return &partialFile{File: file, dir: d, key: key}, nil
}

func (d *directory) open(_ context.Context, key snapshotapi.Key) (io.ReadCloser, int64, error) {
	file, err := os.Open(d.path(key))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, errNoArchive
	}
	if err != nil {
		return nil, 0, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, info.Size(), nil
}

// abortUploads has nothing to do, because openDirectory has removed what earlier processes left.
func (*directory) abortUploads(context.Context, snapshotapi.Key) error { return nil }

func (d *directory) remove(_ context.Context, key snapshotapi.Key) error {
	folder := filepath.Dir(d.path(key))
	if err := removeFile(d.path(key)); err != nil {
		return err
	}
	// If a power cut brought the file back, nobody would delete it again.
	if err := syncFolder(folder); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	d.folders.Lock()
	defer d.folders.Unlock()
	removeIfEmpty(folder)
	return nil
}

func (d *directory) checkReserve() error {
	var volume syscall.Statfs_t
	if err := d.statfs(d.root, &volume); err != nil {
		return err
	}
	block := uint64(volume.Bsize)
	if volume.Bavail*block < min(volume.Blocks*block/snapshotapi.SuspensionReserve, maxReserve) {
		return snapshotapi.Errorf(snapshotapi.Full, "the rest of the store's volume is reserved for suspensions")
	}
	return nil
}

func (*directory) cause(err error) snapshotapi.Cause {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return snapshotapi.Full
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return snapshotapi.StoreFailed
	}
	return snapshotapi.Interrupted
}

// partialFile is an upload to a directory.
type partialFile struct {
	*os.File
	dir *directory
	key snapshotapi.Key
}

func (f *partialFile) commit() error {
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	folder := filepath.Dir(f.dir.path(f.key))
	if err := f.moveInto(folder); err != nil {
		return err
	}
	if err := errors.Join(syncFolder(folder), syncFolder(f.dir.root)); err != nil {
		return errors.Join(err, f.dir.remove(context.Background(), f.key))
	}
	return nil
}

func (f *partialFile) moveInto(folder string) error {
	f.dir.folders.Lock()
	defer f.dir.folders.Unlock()
	if err := os.MkdirAll(folder, 0o770); err != nil {
		return err
	}
	err := os.Rename(f.Name(), f.dir.path(f.key))
	if err != nil {
		removeIfEmpty(folder)
	}
	return err
}

func (f *partialFile) discard() error {
	_ = f.Close() // commit may have closed it
	return removeFile(f.Name())
}

// removeFile succeeds if there is no such file.
func removeFile(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func removeIfEmpty(folder string) { _ = os.Remove(folder) }

func syncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}
