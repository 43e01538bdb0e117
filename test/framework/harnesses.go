package framework

import (
	"context"
	"os/exec"
	"path/filepath"
)

// InstallInspect installs Inspect AI with our Python package, and returns the folder of the environment's programs.
func (c *Cluster) InstallInspect(ctx context.Context) (string, error) {
	return c.installHarness(ctx, "inspect", "python3")
}

// InstallHarbor is InstallInspect for Harbor, which needs a newer Python than Debian 12 has.
func (c *Cluster) InstallHarbor(ctx context.Context) (string, error) {
	const isNewEnough = "import sys; sys.exit(sys.version_info < (3, 12))"
	if exec.CommandContext(ctx, "python3", "-c", isNewEnough).Run() == nil {
		return c.installHarness(ctx, "harbor", "python3")
	}
	prefix, err := c.condaEnvironment(ctx, "python=3.12")
	if err != nil {
		return "", err
	}
	return c.installHarness(ctx, "harbor", filepath.Join(prefix, "bin", "python3"))
}

func (c *Cluster) installHarness(ctx context.Context, harness, python string) (string, error) {
	const install = `cd "$1"; hack/install-interpreters.sh; test/evaluations/install.sh "$2" "$3"`
	return filepath.Join(c.Root, "bin", "python-"+harness, "bin"), runScript(ctx, install, c.Root, harness, python)
}
