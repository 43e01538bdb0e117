package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/client/pkg/v3/logutil"
	clientv3 "go.etcd.io/etcd/client/v3"
	etcdutl "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.uber.org/zap/zapcore"
	"k8s.io/utils/clock"
)

const (
	// lockTimeout is how long a server that is shutting down may take to unlock the folder.
	lockTimeout = 2 * time.Second
	// revisionBump is added to the snapshot's revision, as etcd advises for Kubernetes. It is more than the number of writes
	// that can have followed the snapshot.
	revisionBump = 1_000_000_000
)

// RestoreConfig says where to restore.
type RestoreConfig struct {
	// Dir is the folder of the embedded etcd. It is created if it does not exist.
	Dir string
	// MoveExisting moves existing data to another name in the folder. Without it, a folder that holds data is refused.
	MoveExisting bool
	// Clock tells the time that is part of this name.
	Clock clock.PassiveClock
}

// Restored describes the restored data.
type Restored struct {
	// Keys is the number of keys.
	Keys int64
	// Revision is the revision of the store.
	Revision int64
	// MovedTo is where the existing data are now; empty if there were none.
	MovedTo string
}

// Restore restores the folder of an embedded etcd from a snapshot. If it fails, the folder holds the same data as before.
// No server may run on the folder.
func Restore(ctx context.Context, cfg RestoreConfig, snapshot io.Reader) (_ *Restored, err error) {
	dir, err := createFolder(cfg.Dir)
	if err != nil {
		return nil, err
	}
	lock, err := lockUnused(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if !empty(data(dir)) && !cfg.MoveExisting {
		return nil, fmt.Errorf("%s already holds data: remove it, or use --move-existing to keep it under another name", data(dir))
	}
	staging := filepath.Join(dir, "restoring")
	if err := os.RemoveAll(staging); err != nil {
		return nil, fmt.Errorf("removing what an earlier restore left: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(staging)) }()
	restored, err := build(ctx, dir, staging, snapshot)
	if err != nil {
		return nil, err
	}
	if restored.MovedTo, err = swap(dir, data(staging), cfg.Clock.Now()); err != nil {
		return nil, fmt.Errorf("putting the restored data in place: %w", err)
	}
	return restored, nil
}

// lockUnused locks the folder. Unlike a server, it does not wait until the server that runs on the folder ends.
func lockUnused(ctx context.Context, dir string) (*fileutil.LockedFile, error) {
	waiting, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	lock, err := lockFolder(waiting, dir)
	switch {
	case err == nil:
		return lock, nil
	case waiting.Err() != nil && ctx.Err() == nil:
		return nil, fmt.Errorf("a server or another restore is using %s: stop it first", dir)
	default:
		return nil, fmt.Errorf("locking the embedded etcd's folder: %w", err)
	}
}

// empty says whether a folder is empty or does not exist.
func empty(dir string) bool { return !fileutil.Exist(dir) || fileutil.DirEmpty(dir) }

// build creates the restored data in the folder staging. It starts an etcd on them once, so that data which a server could
// not start on never replace the existing data.
func build(ctx context.Context, dir, staging string, snapshot io.Reader) (*Restored, error) {
	if err := os.Mkdir(staging, 0o700); err != nil {
		return nil, fmt.Errorf("creating a folder for the restored data: %w", err)
	}
	file := filepath.Join(staging, "snapshot")
	if err := receive(ctx, file, snapshot); err != nil {
		return nil, err
	}
	c := config(dir, 0)
	c.Dir, c.LogLevel = data(staging), "error"
	if err := restoreFile(c, file); err != nil {
		return nil, fmt.Errorf("restoring the snapshot: %w", err)
	}
	server, err := serve(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("starting etcd on the restored data: %w", err)
	}
	defer server.Close()
	client := v3client.New(server.Server)
	defer func() { _ = client.Close() }()
	all, err := client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return nil, fmt.Errorf("reading the restored data: %w", err)
	}
	return &Restored{Keys: all.Count, Revision: all.Header.Revision}, nil
}

// receive writes the snapshot to a file, because etcdutl cannot read a stream, and verifies its checksum.
func receive(ctx context.Context, file string, snapshot io.Reader) error {
	out, err := os.Create(file)
	if err != nil {
		return fmt.Errorf("creating a file for the snapshot: %w", err)
	}
	defer func() { _ = out.Close() }() // etcdutl verifies the file again
	in := readUntilDone(ctx, snapshot)
	defer func() { _ = in.Close() }()
	verified := newVerifier()
	if _, err := io.Copy(io.MultiWriter(out, verified), in); err != nil {
		return fmt.Errorf("copying the snapshot: %w", err)
	}
	if err := verified.check(); err != nil {
		return fmt.Errorf("the snapshot cannot be restored: %w: use another copy of it, or another snapshot", err)
	}
	return nil
}

// readUntilDone returns a reader that fails when ctx is done. A read of standard input cannot be cancelled.
func readUntilDone(ctx context.Context, r io.Reader) *io.PipeReader {
	out, in := io.Pipe()
	context.AfterFunc(ctx, func() { _ = in.CloseWithError(ctx.Err()) })
	go func() {
		_, err := io.Copy(in, r)
		_ = in.CloseWithError(err)
	}()
	return out
}

// restoreFile creates the data of the etcd that c configures from a snapshot file.
//
// It raises the revision and marks all earlier revisions as compacted. Otherwise etcd would use the revisions after the
// snapshot a second time: a watch that continues from one of them would miss events, and a write that names one as its
// precondition could overwrite a different change. Now such a watch is told to list again, and such a write fails.
func restoreFile(c *embed.Config, file string) error {
	// If etcd cannot write to the disk, it ends the process, and only its log says why.
	logger, err := logutil.CreateDefaultZapLogger(zapcore.ErrorLevel)
	if err != nil {
		return err
	}
	return etcdutl.NewV3(logger).Restore(etcdutl.RestoreConfig{
		SnapshotPath: file, OutputDataDir: c.Dir,
		Name: c.Name, PeerURLs: []string{c.AdvertisePeerUrls[0].String()}, InitialCluster: c.InitialCluster, InitialClusterToken: c.InitialClusterToken,
		RevisionBump: revisionBump, MarkCompacted: true,
	})
}

// swap moves the existing data to another name, and the restored data into their place.
func swap(dir, restored string, now time.Time) (movedTo string, err error) {
	if empty(data(dir)) { // an etcd that ended before its first write leaves an empty folder
		if err := os.Remove(data(dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	} else {
		movedTo = data(dir) + ".before-" + now.UTC().Format("20060102T150405Z")
		if fileutil.Exist(movedTo) {
			return "", fmt.Errorf("%s exists: try again in a second", movedTo)
		}
		if err := os.Rename(data(dir), movedTo); err != nil {
			return "", err
		}
	}
	if err := os.Rename(restored, data(dir)); err != nil {
		if movedTo != "" {
			err = errors.Join(err, os.Rename(movedTo, data(dir)))
		}
		return "", err
	}
	return movedTo, syncFolder(dir)
}
