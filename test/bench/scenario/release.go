package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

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

// buildLastRelease builds the server of lastRelease, and returns its path.
func (b *Bench) buildLastRelease(ctx context.Context) (_ string, err error) {
	dir, err := os.MkdirTemp("", "release-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := b.extract(ctx, lastRelease, ".", dir); err != nil {
		return "", err
	}
	return framework.BuildServerFrom(ctx, dir, filepath.Join(b.Root, "bin", "sandbox-apiserver-"+lastRelease))
}

// replaceServer starts a new server with an empty store. An empty binary means this tree's.
func (b *Bench) replaceServer(ctx context.Context, binary string) error {
	if err := b.cleared(ctx); err != nil {
		return err
	}
	if err := b.Servers.Close(); err != nil {
		return err
	}
	return b.startServerFrom(ctx, binary)
}
