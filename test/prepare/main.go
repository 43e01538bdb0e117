// Command prepare installs and builds what several suites share, before they run side by side. Those on a side cluster have no network, and apt
// allows only one user at a time.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func main() {
	if err := prepare(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "prepare:", err)
		os.Exit(1)
	}
}

func prepare(ctx context.Context) error {
	c, err := framework.Open()
	if err != nil {
		return err
	}
	if _, err := image.DebianFiles(ctx, image.Browser...); err != nil {
		return err
	}
	if _, err := c.DebianProgram(ctx, "busybox-static", "busybox"); err != nil {
		return err
	}
	// verify needs these too. If it built them at its low priority, the suites would wait for its lock.
	for _, program := range []string{"sandbox-apiserver", "sandbox-browser", "sandbox-egress", "sandbox-gateway", "sandbox-tools"} {
		if _, err := image.Built(ctx, c.Root, "./cmd/"+program); err != nil {
			return err
		}
	}
	_, err = c.BuildServer(ctx)
	return err
}
