package plugin

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

func (p *plugin) forkCommand() *cobra.Command {
	var count int
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:     "fork CLAIM|SESSION",
		Short:   "Start new sandboxes with the current files and the settings of a sandbox, and print their claims",
		Example: "  kubectl sandbox fork chat-42 --count 3",
		Args:    arguments(1, 1), ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			return p.fork(cmd.Context(), args[0], count, timeout)
		}),
	}
	cmd.Flags().IntVar(&count, "count", 1, "How many forks to start. If one fails, the others are ended")
	timeoutFlag(cmd, &timeout)
	return cmd
}

func (p *plugin) fork(ctx context.Context, source string, count int, timeout time.Duration) error {
	if count < 1 || count > sandboxclient.MaxForks {
		return fmt.Errorf("--count is %d: give a number from 1 to %d", count, sandboxclient.MaxForks)
	}
	claim, err := p.claimOrOnlyOfSession(ctx, source)
	if err != nil {
		return err
	}
	progress := &forkProgress{line: p.newProgress(), count: count}
	forks, err := p.found(claim, timeout).Fork(ctx, count, showSnapshotProgress(progress.line),
		sandboxclient.WithAcquireOptions(
			sandboxclient.WithProgressInterval(progressInterval),
			sandboxclient.WithProgress(progress.update),
			sandboxclient.WithAnswer(progress.update)))
	progress.line.show("")
	if err != nil {
		return withTimeoutHint(err)
	}
	for _, fork := range forks {
		fmt.Fprintln(p.Out, fork.Name)
	}
	fmt.Fprintf(p.ErrOut, "A fork stays until it is released or idle. To use one:\n  kubectl sandbox shell %s -n %s\n",
		forks[0].Name, p.namespace)
	return nil
}

// forkProgress merges the answers of concurrent acquires into one line.
type forkProgress struct {
	count int

	mu    sync.Mutex
	line  *progress
	bound int
	// followed is the claim whose wait is shown. Showing each in turn would make the line flicker.
	followed string
}

func (f *forkProgress) update(answer v1alpha1.SandboxAcquireStatus) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case answer.Phase == v1alpha1.PhaseBound:
		f.bound++
		f.followed = ""
		f.line.show(fmt.Sprintf("Forks ready: %d of %d", f.bound, f.count))
	case f.followed == "" || f.followed == answer.ClaimName:
		f.followed = answer.ClaimName
		f.line.show(fmt.Sprintf("Forks ready: %d of %d. %s (%s): %s",
			f.bound, f.count, answer.Phase, answer.Reason, answer.Message))
	}
}
