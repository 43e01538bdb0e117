package projects

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/program"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// attach returns the program's exit code, or 1 if the program or a part of its output was lost.
func (o *workOptions) attach(ctx context.Context, r *run, sandbox *sandboxclient.Sandbox) (int, error) {
	reach, err := core.ByProxy(o.cluster.Config)
	if err != nil {
		return 0, err
	}
	p := &program.Program{
		IOStreams: o.streams, State: &r.State, Save: r.save, Input: o.input, Timeout: o.timeout, Clock: o.cluster.Clock,
		ToolServer: reach(sandbox, o.folder.toolPort),
		HasEnded: func(ctx context.Context) bool {
			return apierrors.IsNotFound(o.cluster.Get(ctx, sandbox.Name, &v1alpha1.SandboxClaim{}))
		},
	}
	if o.isRepeated {
		if err := p.CheckInput(ctx); err != nil {
			return 0, err
		}
	}
	// Any of several signals ends ctx. Only Ctrl-C is meant for the program.
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	exit, err := p.Run(ctx)
	signal.Stop(interrupts)
	if len(interrupts) > 0 && !r.Terminal {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.CleanupTimeout)
		defer cancel()
		if err := p.Interrupt(ctx); err != nil {
			fmt.Fprintln(o.ErrOut, "Warning: the program was not interrupted:", terminal.OneLine(err.Error()))
		}
	}
	switch {
	case errors.Is(err, program.ErrLost):
		fmt.Fprintf(o.ErrOut, "Warning: %v. Its files are kept.\n", err)
		return 1, nil
	case err != nil:
		return 0, err
	}
	if exit.OutOfMemory {
		fmt.Fprintln(o.ErrOut, "A process was killed at the sandbox's memory limit. Raise that with init --memory.")
	}
	if exit.OutputMayBeMissing && !r.Terminal {
		fmt.Fprintln(o.ErrOut, "Warning: the program has left a process running, whose further output is not shown.")
	}
	if exit.Notice != "" {
		fmt.Fprintln(o.ErrOut, terminal.OneLine(exit.Notice))
	}
	if p.Dropped > 0 {
		fmt.Fprintf(o.ErrOut, "The output lacks %d bytes, because the sandbox keeps only its end.\n", p.Dropped)
		return max(exit.ExitCode, 1), nil
	}
	return exit.ExitCode, nil
}
