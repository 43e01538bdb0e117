package install

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Plugin returns the path at which the caller must build kubectl-sandbox.
func (c *Cluster) Plugin() string { return filepath.Join(c.options.Root, "bin", "kubectl-sandbox") }

func (c *Cluster) kubectl(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "kubectl", append(args, "--context="+c.options.Context)...)
}

func (c *Cluster) plugin(ctx context.Context, command string, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, c.Plugin(), append([]string{command, "--context=" + c.options.Context}, args...)...)
}

// get leaves into unchanged if there is no such object.
func (c *Cluster) get(ctx context.Context, into any, args ...string) error {
	flags := []string{"get", "--output=json", "--ignore-not-found", "--request-timeout=1m"}
	printed, err := output(c.kubectl(ctx, slices.Concat(flags, args)...))
	if err != nil || len(printed) == 0 {
		return err
	}
	return json.Unmarshal(printed, into)
}

// show runs a command whose output is the user's progress.
func (c *Cluster) show(cmd *exec.Cmd) error {
	cmd.Stdout = c.out
	cmd.Stderr = c.out
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s %s: %w", filepath.Base(cmd.Path), cmd.Args[1], err)
	}
	return nil
}

// showWithInput is show for a command that reads JSON.
func (c *Cluster) showWithInput(cmd *exec.Cmd, input any) error {
	encoded, err := json.Marshal(input)
	if err != nil {
		return err
	}
	cmd.Stdin = bytes.NewReader(encoded)
	return c.show(cmd)
}

// output returns what a command has printed. Its error includes the standard error.
func output(cmd *exec.Cmd) ([]byte, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	printed, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", filepath.Base(cmd.Path), cmd.Args[1], err, strings.TrimSpace(stderr.String()))
	}
	return bytes.TrimSpace(printed), err
}
