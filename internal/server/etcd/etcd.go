// Package etcd runs an etcd inside the server's process, for an installation of one replica that has no other etcd. It makes snapshots while the etcd
// runs, and restores them. Clients connect to a Unix socket in the data's folder, so no port is open. The etcd never has a second member: an
// installation of several replicas needs --etcd-servers. No snapshot is restored while a server uses the folder.
package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
)

// lockInterval is how often a process that waits for the folder's lock tries to get it.
const lockInterval = 100 * time.Millisecond

// maxSocketPath is the longest path that a Unix socket can have on Linux.
const maxSocketPath = 107

// Config configures the embedded etcd.
type Config struct {
	// Dir is the folder of the data. It is created if it does not exist. A second process with the same folder waits until the first has ended.
	Dir string
	// QuotaBytes is the size of the database at which writes are refused.
	QuotaBytes int64
	// Clock times the checks of that size. It may be nil.
	Clock clock.WithTicker
}

// Server is a running etcd.
type Server struct {
	etcd     *embed.Etcd
	lock     *fileutil.LockedFile
	endpoint string
	// stopChecks returns when no check of the size runs any more.
	stopChecks func()
}

// Start starts etcd and waits until it serves. Writes are synced to disk before they are answered.
func Start(ctx context.Context, cfg Config) (*Server, error) {
	dir, err := createFolder(cfg.Dir)
	if err != nil {
		return nil, err
	}
	// etcd locks its data itself, but only after it has created its sockets. An earlier process would delete them when it ends.
	klog.FromContext(ctx).V(2).Info("Waiting for the embedded etcd's folder", "dir", dir)
	lock, err := lockFolder(ctx, dir)
	if err != nil {
		return nil, fmt.Errorf("locking the embedded etcd's folder: %w", err)
	}
	server, err := serve(ctx, config(dir, cfg.QuotaBytes))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("starting the embedded etcd in %s: %w", dir, err), lock.Close())
	}
	klog.FromContext(ctx).Info("Embedded etcd is ready", "dir", dir)
	return &Server{etcd: server, lock: lock, endpoint: "unix://" + socket(dir), stopChecks: startChecks(ctx, server, cfg)}, nil
}

// startChecks checks the database's size once before the first write, and then regularly.
func startChecks(ctx context.Context, server *embed.Etcd, cfg Config) (stop func()) {
	checks := space{etcd: server.Server, quota: cmp.Or(cfg.QuotaBytes, storage.DefaultQuotaBytes)}
	checks.check(ctx)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { checks.run(ctx, cmp.Or[clock.WithTicker](cfg.Clock, clock.RealClock{})) })
	return func() {
		cancel()
		running.Wait()
	}
}

// createFolder creates the folder and returns its absolute path.
func createFolder(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("finding the embedded etcd's folder: %w", err)
	}
	if len(socket(dir)) > maxSocketPath {
		return "", fmt.Errorf("the path of the embedded etcd's socket, %s, is longer than %d characters: choose a shorter folder", socket(dir), maxSocketPath)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("creating the embedded etcd's folder: %w", err)
	}
	return dir, nil
}

// serve starts etcd and waits until it is ready. The caller must hold the folder's lock.
func serve(ctx context.Context, c *embed.Config) (*embed.Etcd, error) {
	server, err := embed.StartEtcd(c)
	if err != nil {
		return nil, err
	}
	select {
	case <-server.Server.ReadyNotify():
		return server, nil
	case err := <-server.Err():
		server.Close()
		return nil, err
	case <-ctx.Done():
		server.Close()
		return nil, errors.Join(errors.New("stopped before the embedded etcd was ready"), ctx.Err())
	}
}

// lockFolder waits until no other process holds the folder's lock, or ctx ends.
func lockFolder(ctx context.Context, dir string) (*fileutil.LockedFile, error) {
	var lock *fileutil.LockedFile
	err := wait.PollUntilContextCancel(ctx, lockInterval, true, func(context.Context) (bool, error) {
		var err error
		lock, err = fileutil.TryLockFile(filepath.Join(dir, "lock"), os.O_WRONLY|os.O_CREATE, fileutil.PrivateFileMode)
		if errors.Is(err, fileutil.ErrLocked) {
			return false, nil
		}
		return err == nil, err
	})
	return lock, err
}

// socket and data are the paths of the clients' socket and of etcd's data in a folder.
func socket(dir string) string { return filepath.Join(dir, "client.sock") }
func data(dir string) string   { return filepath.Join(dir, "data") }

func config(dir string, quotaBytes int64) *embed.Config {
	c := embed.NewConfig()
	c.Name = "embedded"
	c.Dir = data(dir)
	c.QuotaBackendBytes = quotaBytes
	c.LogLevel = "warn"
	clients := []url.URL{{Scheme: "unix", Path: socket(dir)}}
	c.ListenClientUrls, c.AdvertiseClientUrls = clients, clients
	// The only member needs no socket for peers. etcd would open an abstract one, which has no file permissions, and could not close it if the
	// working directory is read-only. The advertised URL is part of the member's identity, but nobody connects to it.
	c.ListenPeerUrls, c.AdvertisePeerUrls = nil, []url.URL{{Scheme: "unix", Path: filepath.Join(dir, "peer.sock")}}
	c.InitialCluster = c.InitialClusterFromName(c.Name)
	return c
}

// Endpoint is the URL for clients.
func (s *Server) Endpoint() string { return s.endpoint }

// Failed receives an error if the server ends by itself.
func (s *Server) Failed() <-chan error { return s.etcd.Err() }

// Stop ends the server and unlocks its folder. Its clients must have stopped.
func (s *Server) Stop() {
	s.stopChecks()
	s.etcd.Close()
	if err := s.lock.Close(); err != nil {
		klog.Background().Error(err, "Unlocking the embedded etcd's folder")
	}
}
