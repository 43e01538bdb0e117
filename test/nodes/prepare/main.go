// Command prepare downloads what test/nodes needs, because its side cluster has no network. Unlike test/prepare, it needs no cluster.
package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func main() {
	if err := prepare(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "prepare:", err)
		os.Exit(1)
	}
}

func prepare(ctx context.Context) error {
	dir, err := filepath.Abs(".cluster")
	if err != nil {
		return err
	}
	c := &framework.Cluster{Info: &info.Cluster{Dir: dir}}
	_, err = c.DebianProgram(ctx, "busybox-static", "busybox")
	return err
}
