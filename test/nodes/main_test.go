// Package nodes tests the default installation on two real nodes with cluster DNS. `make test-nodes` starts such a cluster for it.
//
// Tests that change a node or the installation run one at a time. The others run in parallel after them.
package nodes

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

var (
	cluster *framework.Cluster
	// first and second are the names of the nodes. The server runs on the first.
	first, second string

	outside *framework.Outside
	tracker *framework.Tracker
)

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		fmt.Println("no tests of the whole system with -short")
		return
	}
	if err := run(context.Background(), m); err != nil {
		fmt.Fprintln(os.Stderr, "test/nodes:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, m *testing.M) (err error) {
	if cluster, err = framework.Open(); err != nil {
		return err
	}
	first, second = cluster.Info.NodeName, cluster.Info.SecondNodeName
	if second == "" || cluster.Info.NameServer == "" {
		return errors.New("the cluster lacks a second node or DNS: run `make test-nodes`")
	}
	if err := errors.Join(cluster.InstallOmnia(ctx), cluster.LoadSampleImages(ctx), cluster.LoadBusyboxImage(ctx)); err != nil {
		return err
	}
	installation, err := cluster.InstallOverlay(ctx, "test/nodes/overlay", nil)
	if err != nil {
		return fmt.Errorf("%w\n%s", err, cluster.Describe(ctx, framework.SystemNamespace))
	}
	defer func() { err = errors.Join(err, installation.Uninstall(ctx)) }()
	if outside, err = cluster.OpenOutside(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, outside.Close()) }()
	if tracker, err = outside.ServeTracker(); err != nil {
		return err
	}
	if m.Run() != 0 {
		log, err := cluster.Kubectl(ctx, "--namespace", framework.SystemNamespace, "logs", serverWorkload, "--tail=40")
		fmt.Println(log, err)
	}
	return tracker.Close()
}
