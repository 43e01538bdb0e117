package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// lastRelease is the commit whose server is the floor for this one's.
const lastRelease = "8befc828"

// extract writes a path of a commit, or with "." all of it, into a folder.
func (b *Bench) extract(ctx context.Context, commit, path, into string) error {
	cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c",
		`git -C "$1" archive "$2" "$3" | tar -xC "$4"`, "bash", b.Root, commit, path, into)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("reading commit %s from git's history: %w\n%s", commit, err, output)
	}
	return nil
}

// programs has the paths of a server and a gateway. The zero value means this tree's.
type programs struct{ server, gateway string }

// buildLastRelease builds the programs of lastRelease.
func (b *Bench) buildLastRelease(ctx context.Context) (_ programs, err error) {
	dir, err := os.MkdirTemp("", "release-")
	if err != nil {
		return programs{}, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := b.extract(ctx, lastRelease, ".", dir); err != nil {
		return programs{}, err
	}
	built := programs{
		server:  filepath.Join(b.Root, "bin", lastRelease, framework.ServerName),
		gateway: filepath.Join(b.Root, "bin", lastRelease, framework.GatewayName),
	}
	_, err = framework.BuildServerFrom(ctx, dir, built.server)
	return built, errors.Join(err, image.Compile(ctx, dir, "./cmd/"+framework.GatewayName, built.gateway))
}

// replaceServer starts a new server with an empty store.
func (b *Bench) replaceServer(ctx context.Context, options framework.ServerOptions) error {
	if err := b.cleared(ctx); err != nil {
		return err
	}
	if err := b.Servers.Close(); err != nil {
		return err
	}
	return b.startServerWith(ctx, options)
}
