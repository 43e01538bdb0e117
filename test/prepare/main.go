// Command prepare installs and builds what several suites share, before they run side by side. Those on a side cluster
// have no network, and apt allows only one user at a time. It needs no cluster.
package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

var programs = []string{
	"kubectl-sandbox", "sandbox-apiserver", "sandbox-browser", "sandbox-egress", "sandbox-gateway", "sandbox-tools",
}

func main() {
	if err := prepare(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "prepare:", err)
		os.Exit(1)
	}
}

func prepare(ctx context.Context) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	c := &framework.Cluster{Root: root, Info: &info.Cluster{Dir: filepath.Join(root, ".cluster")}}
	if err := os.MkdirAll(c.Info.Bin(""), 0o755); err != nil {
		return err
	}
	if _, err := image.DebianFiles(ctx, image.Browser...); err != nil {
		return err
	}
	if _, err := c.DebianProgram(ctx, "busybox-static", "busybox"); err != nil {
		return err
	}
	for _, program := range programs {
		if _, err := image.Built(ctx, root, "./cmd/"+program); err != nil {
			return err
		}
	}
	_, err = c.BuildServer(ctx)
	return err
}
