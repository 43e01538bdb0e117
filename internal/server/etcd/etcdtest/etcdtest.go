// Package etcdtest runs one real etcd for the tests of a package, inside their process. A test that stops an etcd or breaks it uses internal/server/etcd instead.
package etcdtest

import (
	"context"
	"os"
	"testing"

	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
)

// Main starts an etcd, stores it in server, runs the package's tests and returns their exit code.
func Main(m *testing.M, server **etcd.Server) int {
	dir, err := os.MkdirTemp("", "etcd")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if *server, err = etcd.Start(context.Background(), etcd.Config{Dir: dir, QuotaBytes: 1 << 30}); err != nil {
		panic(err)
	}
	defer (*server).Stop()
	return m.Run()
}
