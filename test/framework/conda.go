package framework

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

// DataImage stands for the image of a data analyst: DebianImage with a Python that has IPython, pandas and matplotlib.
const DataImage = "sandbox.omnia/data:dev"

// ErrNoMicromamba means that a program from conda-forge cannot be installed on this machine.
var ErrNoMicromamba = errors.New("this needs programs from conda-forge: install micromamba")

// withConda creates the environment $1 with the packages that follow, unless it is complete. It holds a lock, because
// suites that run side by side need the same environments.
const withConda = `prefix=$1; shift
mkdir -p "$(dirname "$prefix")"; exec 9>"$prefix.lock"; flock 9
test ! -e "$prefix/complete" || exit 0
rm -rf "$prefix"
micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$@"
touch "$prefix/complete"`

// condaEnvironment installs packages of conda-forge, and returns their folder. Flags of micromamba may come first.
func (c *Cluster) condaEnvironment(ctx context.Context, packages ...string) (string, error) {
	if _, err := exec.LookPath("micromamba"); err != nil {
		return "", ErrNoMicromamba
	}
	prefix := filepath.Join(c.Root, "bin", fmt.Sprintf("conda-%.4x", sha256.Sum256(fmt.Append(nil, packages))))
	return prefix, runScript(ctx, withConda, append([]string{prefix}, packages...)...)
}

func runScript(ctx context.Context, script string, args ...string) error {
	if output, err := exec.CommandContext(ctx, "sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", script, err, output)
	}
	return nil
}

// InstallE2BPackages installs the npm packages of test/e2b. The older SDK among them runs on the machine's own Node.
func (c *Cluster) InstallE2BPackages(ctx context.Context) error {
	const install = `cd "$1"; hack/install-interpreters.sh; cd test/e2b; exec 9<package.json; flock 9
[ node_modules/.package-lock.json -nt package-lock.json ] || npm ci --ignore-scripts --prefer-offline`
	return runScript(ctx, install, c.Root)
}

// InstallE2BClients is InstallE2BPackages, and also returns a Node that is new enough for all of them.
func (c *Cluster) InstallE2BClients(ctx context.Context) (node string, _ error) {
	if err := c.InstallE2BPackages(ctx); err != nil {
		return "", err
	}
	prefix, err := c.condaEnvironment(ctx, "nodejs=26")
	return filepath.Join(prefix, "bin", "node"), err
}

// forImage makes scripts such as pip name their interpreter by its path in an image, and not in this checkout.
const forImage = "--relocate-prefix=/opt/python"

// InstallDataPython installs the Python of DataImage, and returns its folder.
func (c *Cluster) InstallDataPython(ctx context.Context) (string, error) {
	return c.condaEnvironment(ctx, forImage, "python=3.12", "ipython", "pandas", "matplotlib-base")
}

// InstallNewestPython installs the newest Python, without libraries, and returns its folder.
func (c *Cluster) InstallNewestPython(ctx context.Context) (string, error) {
	return c.condaEnvironment(ctx, forImage, "python=3.15", "pip")
}

// InstallSeaweedFS installs a real S3 server, and returns the path of its program.
func (c *Cluster) InstallSeaweedFS(ctx context.Context) (string, error) {
	prefix, err := c.condaEnvironment(ctx, "seaweedfs=4.18")
	return filepath.Join(prefix, "bin", "weed"), err
}

// packPython writes what the Python of the environment $1 needs to run into the archive $2, below /opt/python.
const packPython = `tar -cf "$2" -C "$1" --transform='s,^,opt/python/,S' --owner=0 --group=0 --exclude=tests --exclude='*.a' bin lib`

// LoadDataImage loads DataImage on the real node, after LoadDebianImage. The first time it builds the image, which takes about a minute.
func (c *Cluster) LoadDataImage(ctx context.Context) error {
	prefix, err := c.InstallDataPython(ctx)
	if err != nil {
		return err
	}
	file := prefix + "-" + filepath.Base(c.systemFile(debianSystem))
	if _, err := os.Stat(file); err != nil {
		files := prefix + ".tar"
		defer func() { _ = os.Remove(files) }()
		if err := runScript(ctx, packPython, prefix, files); err != nil {
			return err
		}
		defaults := image.Defaults{Programs: "/opt/python/bin"}
		if err := image.WriteExtended(file, DataImage, c.systemFile(debianSystem), files, defaults); err != nil {
			return err
		}
	}
	return c.launcher(ctx, "load", file)
}
