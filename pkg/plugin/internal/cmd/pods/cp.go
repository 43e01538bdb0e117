package pods

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/kubectl"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/tarcopy"
)

type cpOptions struct {
	podAccess

	copier tarcopy.Copier
}

// NewCpCommand returns the cp command.
func NewCpCommand(f *cli.Factory) *cobra.Command {
	o := &cpOptions{podAccess: newPodAccess(f), copier: tarcopy.Copier{Warnings: f.Streams.ErrOut}}
	o.assumesFiles = true
	cmd := &cobra.Command{
		Use:     "cp FROM TO",
		Short:   "Copy files and folders to or from a sandbox, whose image must have tar",
		Example: "  kubectl sandbox cp main.py CLAIM:main.py\n  kubectl sandbox cp CLAIM:results ./results",
		Args:    cli.Arguments(2, 2),
		RunE:    f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().BoolVar(&o.copier.NoPreserve, "no-preserve", false, "Do not keep the files' owners and permissions")
	cmd.Flags().IntVar(&o.copier.Retries, "retries", 0, "How many times to resume an interrupted copy from the sandbox")
	return cmd
}

func (o *cpOptions) run(cmd *cobra.Command, args []string) error {
	if isRemote(args[0]) == isRemote(args[1]) {
		return errors.New("write one path as CLAIM:PATH, and the other as a local path, " +
			"which begins with ./ if it has a colon")
	}
	claim, path, _ := strings.Cut(args[slices.IndexFunc(args, isRemote)], ":")
	if path == "" {
		return fmt.Errorf("the path after %q is empty: write . for the working folder", claim+":")
	}
	path = filepath.ToSlash(path)
	return o.usePod(cmd.Context(), claim, "exec", func(s *v1alpha1.Sandbox) error {
		pod := s.Status.PodName
		isRoot, hasFullRoot := o.rootOf(cmd.Context(), pod)
		var prefix []string
		if hasFullRoot || s.Reusable() { // with full root, the container's user may not be the class's
			prefix = o.execPrefix(cmd.Context(), s)
		}
		o.copier.Exec = o.execIn(cmd, pod, prefix)
		if isRemote(args[0]) {
			return o.copier.Download(cmd.Context(), path, args[1])
		}
		if isRoot { // its tar would try to give the files their local owner
			o.copier.NoPreserve = true
		}
		return o.copier.Upload(args[0], path)
	})
}

func (o *cpOptions) execIn(cmd *cobra.Command, pod string, prefix []string) tarcopy.Exec {
	return func(command []string, in io.Reader, out, errOut io.Writer) error {
		flags := []string{inSandbox}
		if in != nil {
			flags = append(flags, "--stdin")
		}
		child := kubectl.Command(cmd, "exec", slices.Concat(flags, []string{pod, "--"}, prefix, command)...)
		child.Stdin = in
		child.Stdout = out
		child.Stderr = errOut
		child.WaitDelay = cluster.CleanupTimeout // a slow disk may still be taking the last output
		return o.kubectl.RunCommand(child)
	}
}

// rootOf reports whether a pod runs as root, and whether that is full root. If it cannot be read, kubectl says why.
func (o *cpOptions) rootOf(ctx context.Context, name string) (isRoot, hasFullRoot bool) {
	pod := &corev1.Pod{}
	if o.cluster.Get(ctx, name, pod) != nil {
		return false, false
	}
	isRoot = pod.Spec.SecurityContext != nil && ptr.Equal(pod.Spec.SecurityContext.RunAsUser, new(int64(0)))
	hasFullRoot = slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return c.Name == v1alpha1.SandboxContainer && slices.Contains(c.Command, "--full-root")
	})
	return isRoot, hasFullRoot
}

// isRemote reports whether a path begins with a name and a colon.
func isRemote(path string) bool {
	claim, _, found := strings.Cut(path, ":")
	return found && claim != "" && !strings.ContainsAny(claim, `/\`) && filepath.VolumeName(path) == ""
}
