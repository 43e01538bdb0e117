package gateway

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/upstream"
)

// progressInterval is how often a caller with a progress token hears what its sandbox waits for.
const progressInterval = 2 * time.Second

// connectBackoff is the delay between tries to reach a sandbox that is Bound. Step changes it, so each call uses a copy.
var connectBackoff = wait.Backoff{Duration: 20 * time.Millisecond, Factor: 2, Jitter: 0.2, Steps: 8, Cap: 2 * time.Second}

// call is one request that needs a sandbox.
type call struct {
	*Gateway
	*request
	progress *progress
	loss     loss
	// sandbox is where the call was last sent, and renewalToken what came with it.
	sandbox      *sandboxclient.Sandbox
	renewalToken string
}

func (c *call) listTools(ctx context.Context, asked *mcp.ListToolsRequest) (mcp.Result, error) {
	given, params := cmp.Or(asked.Params, &mcp.ListToolsParams{}), map[string]any{}
	if given.Cursor != "" {
		params["cursor"] = given.Cursor
	}
	c.progress = progressOf(ctx, asked.Session, given.GetProgressToken())
	answer, err := c.forward(ctx, upstream.Call{Method: "tools/list", Params: params, Meta: given.Meta})
	if refused, ok := errors.AsType[*refusal](err); ok {
		return nil, refused.asError()
	}
	if err != nil {
		return nil, err
	}
	result := &toolList{ResultType: resultComplete, Tools: list(answer.Tools), NextCursor: answer.NextCursor}
	result.Meta, result.CacheScope = c.loss.describe(mcp.Meta(answer.Meta)), "private"
	if given.Cursor == "" {
		c.describeUse(result, answer)
	}
	return result, nil
}

func (c *call) callTool(ctx context.Context, asked *mcp.CallToolRequest) (mcp.Result, error) {
	params := map[string]any{"name": asked.Params.Name}
	if asked.Params.Arguments != nil {
		params["arguments"] = asked.Params.Arguments
	}
	c.progress = progressOf(ctx, asked.Session, asked.Params.GetProgressToken())
	answer, err := c.forward(ctx, upstream.Call{Method: "tools/call", Params: params, Meta: asked.Params.Meta})
	var result *toolResult
	switch refused, ok := errors.AsType[*refusal](err); {
	case ok:
		result = refused.asResult()
	case err != nil:
		return nil, err
	default:
		result = &toolResult{Content: list(answer.Content), StructuredContent: answer.StructuredContent, IsError: answer.IsError}
		result.Meta = mcp.Meta(answer.Meta)
	}
	c.loss.tell(result) // Also after a refusal: the next call finds the sandbox, and cannot know that it is new.
	result.ResultType = resultComplete
	return result, nil
}

// forward returns the sandbox's result, its *jsonrpc.Error, or a *refusal.
func (c *call) forward(ofSDK context.Context, asked upstream.Call) (*sandboxResult, error) {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	defer context.AfterFunc(ofSDK, cancel)()
	if asked.Room = c.room; c.progress != nil {
		asked.Progress = c.progress.passOn
	}
	began, reason := c.Clock.Now(), metav1.StatusReason("Answered")
	result, err := c.sendOnce(ctx, asked)
	if own, ok := errors.AsType[*jsonrpc.Error](err); ok {
		err = &jsonrpc.Error{Code: own.Code, Message: strings.TrimSpace(own.Message + " " + c.loss.notice())} // With data it could pass for a refusal.
	} else if err != nil {
		refused := refusalOf(err)
		reason, err = refused.reason, refused
		if ctx.Err() != nil {
			reason = reasonCancelled
		}
	}
	calls.WithLabelValues(asked.Method, string(reason)).Inc()
	callDuration.WithLabelValues(asked.Method).Observe(c.Clock.Since(began).Seconds())
	klog.FromContext(ctx).V(2).Info("Call has ended", "agentRuntime", klog.KRef(c.route.Namespace, c.route.Runtime), "session", c.route.Session,
		"handle", c.route.handle(), "method", asked.Method, "tool", asked.Params["name"], "reason", reason, "took", c.Clock.Since(began))
	return result, err
}

// sendOnce sends a call to its sandbox.
func (c *call) sendOnce(ctx context.Context, asked upstream.Call) (result *sandboxResult, err error) {
	err = c.withSandbox(ctx, func(sandbox *sandboxclient.Sandbox) (err error) {
		result, err = c.send(ctx, sandbox, asked)
		return err
	})
	return result, err
}

// withSandbox acquires the sandbox and calls send, until that returns anything but a NotSentError, or the wait is over.
func (c *call) withSandbox(ctx context.Context, send func(*sandboxclient.Sandbox) error) error {
	deadline, delay := c.Clock.Now().Add(c.Wait), connectBackoff
	key := answerKeyOf(ctx, c.route)
	if kept := c.answers.reuse(ctx, key); kept != nil {
		c.sandbox, c.renewalToken = kept.sandbox, kept.renewalToken
		c.loss.note(false, kept.sandbox.Mount, kept.sandbox.LastDisruption)
		if err := discardUnlessAnswered(kept, send(kept.sandbox)); !isNotSent(err) {
			return err
		}
	}
	for {
		sent := c.Clock.Now()
		sandbox, status, err := c.acquire(ctx, c.route.acquireSpec(), deadline.Sub(sent), nil)
		if err != nil {
			return err
		}
		if c.Clock.Since(sent) > holdInterval { // the server checked the caller only before the wait
			if _, err := sandbox.Peek(ctx, false); apierrors.IsUnauthorized(err) || apierrors.IsForbidden(err) {
				return err
			}
		}
		c.sandbox, c.renewalToken = sandbox, status.RenewalToken
		kept := c.answers.keep(ctx, key, sandbox, status, sent)
		if err = discardUnlessAnswered(kept, send(sandbox)); !isNotSent(err) {
			return err
		}
		pause := delay.Step()
		if !c.Clock.Now().Add(2 * pause).Before(deadline) {
			return refuse(ReasonUnreachable, "sandbox %s is not accepting connections (%v); call again, or see kubectl sandbox why %[1]s -n %[3]s",
				sandbox.Name, err, sandbox.Namespace)
		}
		c.progress.waiting("Bound: connecting to the sandbox")
		select {
		case <-c.Clock.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func isNotSent(err error) bool {
	_, notSent := errors.AsType[upstream.NotSentError](err)
	return notSent
}

// discardUnlessAnswered discards a kept answer, which may be nil, if its sandbox has not answered: the next call must find out what has happened.
func discardUnlessAnswered(kept *answer, err error) error {
	if _, own := errors.AsType[*jsonrpc.Error](err); err != nil && !own {
		kept.discard()
	}
	return err
}

// acquire returns the sandbox, and the server's answer. waiting may be nil. Otherwise it hears what the sandbox waits for.
func (c *call) acquire(ctx context.Context, spec v1alpha1.SandboxAcquireSpec, timeout time.Duration,
	waiting func(v1alpha1.SandboxAcquireStatus)) (*sandboxclient.Sandbox, v1alpha1.SandboxAcquireStatus, error) {
	route, helper := c.route, sandboxclient.New(c.API, c.route.Namespace)
	helper.Deadline, helper.DialTimeout, helper.Clock = timeout, 0, c.Clock
	options := []sandboxclient.AcquireOption{sandboxclient.WithProgress(func(s v1alpha1.SandboxAcquireStatus) {
		c.loss.note(s.Created, s.Mount, s.LastDisruption)
		c.progress.waiting(waitsFor(s.Phase, s.Reason, s.Message))
		if waiting != nil {
			waiting(s)
		}
	})}
	var status v1alpha1.SandboxAcquireStatus
	options = append(options, sandboxclient.WithAnswer(func(s v1alpha1.SandboxAcquireStatus) { status = s }))
	if c.progress != nil || waiting != nil {
		options = append(options, sandboxclient.WithProgressInterval(progressInterval))
	}
	sandbox, err := helper.Handle(spec, route.declare()).Acquire(ctx, options...)
	if apierrors.ReasonForError(err) == v1alpha1.StatusReasonDelegationRefused {
		// A client with fixed headers still declares when its delegation token has expired. A sandbox that has the mount already needs none.
		spec.MustExist = true
		if found, again := helper.Acquire(ctx, spec, options...); again == nil && route.declares(found.Mount) {
			sandbox, err = found, nil
		}
	}
	if err == nil {
		c.loss.note(sandbox.Created, sandbox.Mount, sandbox.LastDisruption)
	}
	return sandbox, status, err
}

// send calls a sandbox, and keeps it in use meanwhile.
func (c *call) send(ctx context.Context, sandbox *sandboxclient.Sandbox, asked upstream.Call) (*sandboxResult, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c.hold(ctx, sandbox, cancel)
	session, done, err := c.connect(ctx, sandbox)
	if err != nil {
		return nil, err
	}
	defer done()
	defer c.progress.keepAlive(c.Clock)()
	data, err := session.Call(ctx, asked)
	var result *sandboxResult
	if err == nil {
		result, err = parseResult(data, session)
	}
	if tool, isCall := asked.Params["name"].(string); isCall && err == nil {
		c.reportLoss(ctx, sandbox, session, tool, result)
	} else if isCall && isBroken(err) {
		c.awaitCause(ctx, sandbox)
	}
	_, own := errors.AsType[*jsonrpc.Error](err)
	if err == nil || own || isNotSent(err) {
		return result, err
	}
	return nil, interrupted(cmp.Or(context.Cause(ctx), err))
}

// connect finds or opens the MCP session with a sandbox.
func (c *call) connect(ctx context.Context, sandbox *sandboxclient.Sandbox) (_ *upstream.Session, done func(), _ error) {
	port, err := c.route.port(sandbox.Addresses)
	if err != nil {
		return nil, nil, err
	}
	key := sessionKey{run: runOf(sandbox), port: port, path: c.route.path(), sse: c.route.Transport == transportSSE}
	ctx, cancel := context.WithTimeout(ctx, c.Wait)
	defer cancel()
	session, done, err := c.sessions.use(ctx, key, func() (*upstream.Session, error) {
		_, number, _ := net.SplitHostPort(sandbox.Addresses[port])
		// Many servers refuse every other Host, against DNS rebinding.
		at := &url.URL{Scheme: "http", Host: "localhost:" + number, Path: key.path}
		return upstream.Open(ctx, upstream.Endpoint{Transport: c.Reach(sandbox, port), URL: at, SSE: key.sse}, c.room)
	})
	_, forbidden := errors.AsType[*refusal](err)
	switch {
	case err == nil || forbidden || isNotSent(err):
		return session, done, err
	case isBroken(err) || ctx.Err() != nil:
		return nil, nil, upstream.NotSentError{Err: err}
	}
	return nil, nil, refuse(ReasonNoMCPServer, "port %s of sandbox %s did not start an MCP session at %s (%v): "+
		"give the port, path and transport of its MCP server, or set toolServer in its class",
		port, sandbox.Name, key.path, err)
}
