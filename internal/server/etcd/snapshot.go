package etcd

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// sectorSize divides the size of each etcd database. A snapshot is such a database followed by its checksum.
const sectorSize = 512

// Summary describes a complete snapshot.
type Summary struct {
	Bytes int64
	// SHA256 is the checksum that sha256sum prints for a good copy of the snapshot.
	SHA256 string
}

// Snapshot writes a consistent copy of the embedded etcd in dir to w. The etcd must run, and continues to serve. The copy ends with etcd's own
// checksum, which Restore verifies.
func Snapshot(ctx context.Context, dir string, w io.Writer) (Summary, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return Summary{}, fmt.Errorf("finding the embedded etcd's folder: %w", err)
	}
	// If no server runs, etcd's client would retry for a long time, and its error would not say why.
	probe, err := (&net.Dialer{}).DialContext(ctx, "unix", socket(dir))
	if err != nil {
		return Summary{}, fmt.Errorf("no server runs an embedded etcd in %s: run this where a server runs, and give its folder: %w", dir, err)
	}
	_ = probe.Close()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{"unix://" + socket(dir)}, Context: ctx, Logger: zap.NewNop()})
	if err != nil {
		return Summary{}, fmt.Errorf("connecting to the embedded etcd in %s: %w", dir, err)
	}
	defer func() { _ = client.Close() }()
	answer, err := client.SnapshotWithVersion(ctx)
	if err != nil {
		return Summary{}, fmt.Errorf("asking the embedded etcd in %s for a snapshot: %w", dir, err)
	}
	defer func() { _ = answer.Snapshot.Close() }()
	whole, verified := sha256.New(), newVerifier()
	size, err := io.Copy(io.MultiWriter(w, whole, verified), answer.Snapshot)
	if err != nil {
		return Summary{}, fmt.Errorf("writing a snapshot of the embedded etcd: %w", err)
	}
	if err := verified.check(); err != nil {
		return Summary{}, fmt.Errorf("reading a snapshot of the embedded etcd: %w", err)
	}
	return Summary{Bytes: size, SHA256: hex.EncodeToString(whole.Sum(nil))}, nil
}

// SnapshotFile writes a snapshot to a new file. The file gets its name only when it is complete and synced to disk.
func SnapshotFile(ctx context.Context, dir, file string) (summary Summary, err error) {
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return Summary{}, errors.Join(fmt.Errorf("%s exists: name another file, or move this one away", file), err)
	}
	part, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".part-")
	if err != nil {
		return Summary{}, fmt.Errorf("creating the snapshot's file: %w", err)
	}
	defer func() {
		_ = part.Close() // if it is still open, it is removed
		if err != nil {
			err = errors.Join(err, os.Remove(part.Name()))
		}
	}()
	if summary, err = Snapshot(ctx, dir, part); err != nil {
		return Summary{}, err
	}
	if err := errors.Join(part.Sync(), part.Close()); err != nil {
		return Summary{}, fmt.Errorf("syncing the snapshot to disk: %w", err)
	}
	if err := os.Rename(part.Name(), file); err != nil {
		return Summary{}, fmt.Errorf("renaming the snapshot's file: %w", err)
	}
	if err := syncFolder(filepath.Dir(file)); err != nil {
		return Summary{}, fmt.Errorf("syncing the snapshot's folder to disk: %w", err)
	}
	return summary, nil
}

// syncFolder syncs the names of a folder's files to disk.
func syncFolder(dir string) error {
	folder, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}

// verifier verifies the checksum at the end of the snapshot that is written to it.
type verifier struct {
	size int64
	hash hash.Hash // of everything but the tail
	tail []byte    // the last bytes: the checksum, when the snapshot is complete
}

func newVerifier() *verifier { return &verifier{hash: sha256.New()} }

// Write implements io.Writer.
func (v *verifier) Write(p []byte) (int, error) {
	v.size += int64(len(p))
	v.tail = append(v.tail, p...)
	if more := len(v.tail) - sha256.Size; more > 0 {
		v.hash.Write(v.tail[:more])
		v.tail = append(v.tail[:0], v.tail[more:]...)
	}
	return len(p), nil
}

// check returns an error if the snapshot is incomplete or damaged.
func (v *verifier) check() error {
	if v.size <= sha256.Size || v.size%sectorSize != sha256.Size {
		return fmt.Errorf("its %d bytes do not end with a checksum: it was cut off, or is not an etcd snapshot", v.size)
	}
	if !bytes.Equal(v.hash.Sum(nil), v.tail) {
		return errors.New("it does not match the checksum at its end: it was damaged or altered")
	}
	return nil
}
