package core

import (
	"context"
	"errors"
	"time"

	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

const (
	// NewSandbox is added to the result of a tool call for which a sandbox was created.
	NewSandbox = "This is a new sandbox: files and processes of any earlier one are gone."
	// newSandboxWithMount takes its place if the sandbox's files outlive it.
	newSandboxWithMount = "This is a new sandbox: processes of any earlier one are gone, and so are its files outside of the workspace."

	// A call whose connection broke asks this often for the cause. The kubelet takes about a second to report a container's end.
	causePolls, causePause = 8, 400 * time.Millisecond
	// ReportTimeout bounds what a notice adds to the time of its call.
	ReportTimeout = 3 * time.Second
)

// Loss is what a call has learned about files and processes that are gone.
type Loss struct {
	Created    bool // the call has created the sandbox
	mounted    bool
	Disruption *v1alpha1.Disruption
}

func (l *Loss) note(created bool, mount *v1alpha1.SandboxMount, disruption *v1alpha1.Disruption) {
	l.Created = l.Created || created
	l.mounted = mount != nil
	l.Disruption = disruption
}

// Notice is what the agent must be told; empty if there is nothing.
func (l *Loss) Notice() string {
	isNew := NewSandbox
	if l.mounted {
		isNew = newSandboxWithMount
	}
	switch {
	case l.Disruption.Unreported() && l.Disruption.Reason == v1alpha1.ReasonClaimEnded:
		return l.Disruption.Message + " " + isNew
	case l.Created:
		return isNew
	case l.Disruption.Unreported():
		return l.Disruption.Notice()
	}
	return ""
}

// MarkReported records that the agent has the notice. If that fails, the next call has it again.
func (c *Call) MarkReported(ctx context.Context) {
	reporting, cancel := context.WithTimeout(ctx, ReportTimeout)
	defer cancel()
	if err := c.sandbox.ReportDisruption(reporting); err != nil {
		claim := klog.KRef(c.sandbox.Namespace, c.sandbox.Name)
		klog.FromContext(ctx).V(2).Info("The disruption could not be marked as reported", "claim", claim, "err", err)
	}
}

// ForgetAnswers makes the session's next call acquire.
func (c *Call) ForgetAnswers(ctx context.Context) { c.answers.flush(ctx, c.Route.sameSession) }

// HasStopped reports whether the call's sandbox has ended or was suspended. The caller's next request is then refused
// too, even while the pod still responds.
func (c *Call) HasStopped(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, ReportTimeout)
	defer cancel()
	_, err := c.sandbox.Peek(ctx, false)
	_, gone := errors.AsType[*sandboxclient.GoneError](err)
	if gone {
		c.ForgetAnswers(ctx)
	}
	return gone
}

// AwaitCause waits briefly for the disruption that has broken a call's connection, and reports whether it has become
// the call's Loss. If the whole container was killed, for example for memory, only the claim can say so.
func (c *Call) AwaitCause(ctx context.Context) bool {
	for try := 0; try < causePolls && await.Timer(ctx, c.Clock.After(causePause)) == nil; try++ {
		status, err := c.sandbox.Peek(ctx, false)
		if err != nil {
			return false
		}
		if !status.LastDisruption.Same(c.sandbox.LastDisruption) {
			c.Loss = Loss{Disruption: status.LastDisruption}
			return true
		}
	}
	return false
}
