// Package webapps opens unconfigured web frameworks in Chromium, through nginx with TLS and a preview. It needs no
// cluster: package harness explains how.
package webapps

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

const (
	// previewDomain is not below localhost, because Next.js would trust every origin there.
	previewDomain = "previews.test"
	// appsImage has testdata in /opt/apps, and the packages that it needs in /opt/packages.
	appsImage = "sandbox.omnia/webapps:dev"
)

// installPackages installs the pinned packages into the folder $1, unless they are there already. The Python packages
// have no compiled code, so they work with the sandbox's Python too.
const installPackages = `../../hack/install-interpreters.sh
wanted=$(cat testdata/requirements.txt testdata/next/package-lock.json | cksum)
test "$(cat "$1/installed" 2>/dev/null)" != "$wanted" || exit 0
rm -rf "$1"
python3 -m venv "$1/pip"
"$1/pip/bin/pip" install --quiet --disable-pip-version-check --no-deps --target "$1/python" -r testdata/requirements.txt
cp testdata/next/package.json testdata/next/package-lock.json testdata/next/.npmrc "$1"
npm --prefix "$1" ci --ignore-scripts --prefer-offline
chmod -R a+rX "$1"
echo "$wanted" >"$1/installed"`

func TestMain(m *testing.M) {
	flag.Parse()
	if !testing.Short() {
		if err := setUp(context.Background()); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	os.Exit(harness.Main(m))
}

// setUp runs twice: before the harness cuts the network off, and again afterwards, when nothing is left to install.
func setUp(ctx context.Context) error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	packages := filepath.Join(dir, "../../bin/webapps")
	harness.PreviewDomain = "https://" + previewDomain
	harness.ExtraImages = map[string]map[string]string{
		appsImage: {"/opt/apps": filepath.Join(dir, "testdata"), "/opt/packages": packages},
	}
	install := exec.CommandContext(ctx, "sh", "-ec", installPackages, "sh", packages)
	if output, err := install.CombinedOutput(); err != nil {
		return fmt.Errorf("installing the frameworks: %w\n%s", err, output)
	}
	_, err = image.DebianFiles(ctx, image.Browser...)
	return err
}
