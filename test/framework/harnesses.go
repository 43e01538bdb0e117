package framework

import (
	"context"
	"path/filepath"
)

// InstallInspect installs Inspect AI with our Python package, and returns the folder of the environment's programs.
func (c *Cluster) InstallInspect(ctx context.Context) (string, error) {
	return c.installHarness(ctx, "inspect")
}

// InstallHarbor is InstallInspect for Harbor.
func (c *Cluster) InstallHarbor(ctx context.Context) (string, error) {
	return c.installHarness(ctx, "harbor")
}

func (c *Cluster) installHarness(ctx context.Context, harness string) (string, error) {
	const install = `cd "$1"; hack/install-interpreters.sh; test/evaluations/install.sh "$2"`
	return filepath.Join(c.Root, "bin", "python-"+harness, "bin"), runScript(ctx, install, c.Root, harness)
}

// InstallOracles installs buildah, Docker Compose, and the files of a package of real evaluations. It returns the path
// of Compose and the package's folder. InstallInspect must have run.
func (c *Cluster) InstallOracles(ctx context.Context) (compose, evaluations string, _ error) {
	const version = "0.26.0"
	const install = `cd "$1"; export DEBIAN_FRONTEND=noninteractive
command -v buildah || { apt-get update; apt-get install --yes --no-install-recommends buildah; }
test -d "$2" || bin/python-inspect/bin/pip install --quiet --no-deps --no-compile --target "$2" "inspect-evals==$3"`
	prefix, err := c.condaEnvironment(ctx, "docker-compose=5.5.1")
	if err != nil {
		return "", "", err
	}
	evaluations = filepath.Join(c.Root, "bin", "inspect-evals-"+version)
	compose = filepath.Join(prefix, "bin", "docker-compose")
	return compose, evaluations, runScript(ctx, install, c.Root, evaluations, version)
}
