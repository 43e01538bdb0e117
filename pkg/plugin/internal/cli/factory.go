// Package cli binds commands to cobra: it has the factory that they are built from, and their common flags and argument
// checks.
package cli

import (
	"context"
	"os/exec"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/kubectl"
)

// Factory gives commands their access to the outside world, so that tests can replace it.
type Factory struct {
	Streams genericiooptions.IOStreams
	// Connect reads the kubeconfig. It may be called only after the flags have been parsed.
	Connect func() (*cluster.Client, error)
	// Execute runs another program, such as kubectl or a browser.
	Execute func(*exec.Cmd) error
}

// Kubectl returns a Runner for the user's kubectl.
func (f *Factory) Kubectl() kubectl.Runner {
	return kubectl.Runner{Streams: f.Streams, Execute: f.Execute}
}

// RunFunc is the type of a command's RunE.
type RunFunc = func(cmd *cobra.Command, args []string) error

// Connected returns a RunFunc that connects, stores the client in a command's options, and then calls run.
func (f *Factory) Connected(into **cluster.Client, run RunFunc) RunFunc {
	return func(cmd *cobra.Command, args []string) (err error) {
		if *into, err = f.Connect(); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// Complete offers these names for completion. A shell has no place for an error.
func (f *Factory) Complete(names func(context.Context, *cluster.Client) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) (found []string, _ cobra.ShellCompDirective) {
		if c, err := f.Connect(); err == nil {
			found, _ = names(cmd.Context(), c)
		}
		return found, cobra.ShellCompDirectiveNoFileComp
	}
}
