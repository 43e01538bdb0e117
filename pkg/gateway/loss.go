package gateway

import (
	"context"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/upstream"
)

const (
	// MetaNotice is the key in the _meta of a result whose text says which files or processes are gone.
	MetaNotice = ownMeta + "notice"
	// MetaDisruption is the key of the claim's lastDisruption, in the _meta of such a result and of every list of tools.
	MetaDisruption = ownMeta + "disruption"

	// NewSandbox is added to the result of a tool call for which a sandbox was created.
	NewSandbox = "This is a new sandbox: files and processes of any earlier one are gone."
	// newSandboxWithMount takes its place if the sandbox's files outlive it.
	newSandboxWithMount = "This is a new sandbox: processes of any earlier one are gone, and so are its files outside of the workspace."

	// A call whose connection broke asks this often for the cause. The kubelet takes about a second to report a container's end.
	causePolls, causePause = 8, 400 * time.Millisecond
	// reportTimeout bounds what a notice adds to the time of its call.
	reportTimeout = 3 * time.Second
)

// loss is what a call has learned about files and processes that are gone.
type loss struct {
	created    bool // the call has created the sandbox
	mounted    bool
	disruption *v1alpha1.Disruption
}

func (l *loss) note(created bool, mount *v1alpha1.SandboxMount, disruption *v1alpha1.Disruption) {
	l.created = l.created || created
	l.mounted = mount != nil
	l.disruption = disruption
}

// notice is what the agent must be told; empty if there is nothing.
func (l *loss) notice() string {
	isNew := NewSandbox
	if l.mounted {
		isNew = newSandboxWithMount
	}
	switch {
	case l.disruption.Unreported() && l.disruption.Reason == v1alpha1.ReasonClaimEnded:
		return l.disruption.Message + " " + isNew
	case l.created:
		return isNew
	case l.disruption.Unreported():
		return l.disruption.Notice()
	}
	return ""
}

// describe adds the last disruption to a result's _meta.
func (l *loss) describe(meta mcp.Meta) mcp.Meta {
	if meta == nil {
		meta = mcp.Meta{}
	}
	if l.disruption != nil {
		meta[MetaDisruption] = l.disruption
	}
	return meta
}

// tell puts the notice into a result's text and _meta.
func (l *loss) tell(result *toolResult) {
	notice := l.notice()
	if notice == "" {
		return
	}
	result.Meta = l.describe(result.Meta)
	result.Meta[MetaNotice] = notice
	if result.IsError && !l.created { // our packages recognise an error by the end of its text
		result.prependText(notice)
	} else {
		result.addText(notice)
	}
}

// reportLoss puts the notice into the structured content of a tool's result, where that is allowed, and records that the agent is told. If
// that fails, the next result has the notice again.
func (c *call) reportLoss(ctx context.Context, sandbox *sandboxclient.Sandbox, session *upstream.Session, tool string, result *sandboxResult) {
	notice := c.loss.notice()
	if notice == "" {
		return
	}
	listing, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	// All tools of the tool server take it, so a conversation's first call need not wait for their list.
	if len(result.StructuredContent) > 0 && (session.IsToolServer() || takesNotice(session.Tool(listing, c.room, tool).OutputSchema)) {
		result.StructuredContent = withNotice(result.StructuredContent, notice)
	}
	c.markReported(ctx, sandbox)
}

func (c *call) markReported(ctx context.Context, sandbox *sandboxclient.Sandbox) {
	reporting, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	if err := sandbox.ReportDisruption(reporting); err != nil {
		klog.FromContext(ctx).V(2).Info("The disruption could not be marked as reported", "claim", klog.KRef(sandbox.Namespace, sandbox.Name), "err", err)
	}
}

// awaitCause waits briefly for the disruption that has broken a call's connection. If the whole container was killed, for
// example for memory, only the claim can say so.
func (c *call) awaitCause(ctx context.Context, sandbox *sandboxclient.Sandbox) {
	for range causePolls {
		select {
		case <-c.Clock.After(causePause):
		case <-ctx.Done():
			return
		}
		status, err := sandbox.Peek(ctx, false)
		if err != nil {
			return
		}
		if !status.LastDisruption.Same(sandbox.LastDisruption) {
			c.loss = loss{disruption: status.LastDisruption}
			return
		}
	}
}
