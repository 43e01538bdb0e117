package acquire

import (
	"context"
	"fmt"
	"time"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
)

// Retry replaces a Failed claim, and waits until the new one is Bound.
func Retry(ctx context.Context, c *cluster.Client, streams genericiooptions.IOStreams, claim *v1alpha1.SandboxClaim,
	timeout time.Duration) (err error) {
	name := claim.Name
	switch {
	case claim.Status.Phase != v1alpha1.PhaseFailed:
		return fmt.Errorf("claim %s has not failed, so it is left as it is: see kubectl sandbox why %[1]s -n %s",
			name, c.Namespace)
	case claim.Spec.Enrolment != nil:
		return fmt.Errorf("claim %s is an enrolment: the person who started it must run "+
			"kubectl sandbox enrol %s -n %s again", name, claim.Spec.Enrolment.Connection, c.Namespace)
	case !v1alpha1.WrittenByAcquire(claim.Status.Conditions):
		return fmt.Errorf("claim %s was written by hand: delete it, and create it again", name)
	case claim.Status.EndAt != nil && !c.Clock.Now().Before(claim.Status.EndAt.Time):
		return fmt.Errorf("claim %s has passed its endAt, so a new one would end at once: release it instead", name)
	}
	// The server replaces the claim, because only it can read all of its settings.
	name, err = Sandbox(ctx, c, streams.ErrOut, v1alpha1.SandboxAcquireSpec{
		AgentRuntime: claim.RuntimeName(), SessionID: claim.Spec.SessionID, Handle: claim.Spec.Handle,
		MustExist: true, Replaces: claim.UID,
	}, timeout)
	if err == nil {
		fmt.Fprintf(streams.Out, "claim %s is Bound\n", name)
	}
	return err
}
