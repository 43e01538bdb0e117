// Package acquire gets a sandbox for a new or a failed claim, and shows what it waits for.
package acquire

import (
	"context"
	"fmt"
	"io"
	"time"

	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/facts"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// NewSessionID returns a random session ID.
func NewSessionID() string { return "kubectl-" + rand.String(8) }

// Sandbox waits until a sandbox is Bound, shows meanwhile what it waits for, and returns the claim's name.
func Sandbox(ctx context.Context, c *cluster.Client, errOut io.Writer, spec v1alpha1.SandboxAcquireSpec,
	timeout time.Duration) (string, error) {
	progress := terminal.NewProgress(errOut)
	var last explain.Facts
	stop := poll.Repeat(ctx, c.Clock, poll.Interval, func(ctx context.Context) {
		// Whoever may only acquire waits in silence.
		claims, _ := lookup.Claims(ctx, c, client.MatchingFields{"spec.sessionID": spec.SessionID})
		for i := range claims {
			claim := &claims[i]
			if claim.RuntimeName() == spec.AgentRuntime && claim.Spec.Handle == spec.Handle &&
				claim.Status.Phase != v1alpha1.PhaseBound {
				last, _ = facts.OfPod(ctx, c, claim)
				progress.Show(explain.Progress(last))
			}
		}
	})
	sandbox, err := c.Sandboxes(timeout).Acquire(ctx, spec)
	stop()
	progress.Show("")
	if last.Claim != nil && ctx.Err() != nil { // a terminal showed only the beginning of the line
		fmt.Fprintln(errOut, terminal.Escape("Gave up waiting. "+explain.Progress(last)))
	}
	if err != nil {
		return "", err
	}
	return sandbox.Name, nil
}
