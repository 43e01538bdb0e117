package mcpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/calllog"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi/upstream"
)

// codeRefused is the JSON-RPC code of a refusal. It is outside of the range that JSON-RPC and MCP reserve.
const codeRefused = 1

// call is one MCP request that needs a sandbox.
type call struct {
	*core.Call
	*request
	sessions *sessions
	progress *progress
}

func (c *call) listTools(ctx context.Context, asked *mcp.ListToolsRequest) (mcp.Result, error) {
	given, params := cmp.Or(asked.Params, &mcp.ListToolsParams{}), map[string]any{}
	if given.Cursor != "" {
		params["cursor"] = given.Cursor
	}
	c.progress = progressOf(ctx, asked.Session, given.GetProgressToken())
	answer, err := c.forward(ctx, upstream.Call{Method: "tools/list", Params: params, Meta: given.Meta})
	if err != nil {
		return nil, asError(err)
	}
	result := &toolList{ResultType: resultComplete, Tools: list(answer.Tools), NextCursor: answer.NextCursor}
	result.Meta, result.CacheScope = c.describeLoss(mcp.Meta(answer.Meta)), "private"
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
	if c.CallLog != nil {
		c.Entry = calllog.OfTool(asked.Params.Name, asked.Params.Arguments)
	}
	c.progress = progressOf(ctx, asked.Session, asked.Params.GetProgressToken())
	answer, err := c.forward(ctx, upstream.Call{Method: "tools/call", Params: params, Meta: asked.Params.Meta})
	var result *toolResult
	switch refused, ok := errors.AsType[*core.Refusal](err); {
	case ok:
		result = &toolResult{IsError: true} // frameworks show it to the model
		result.Meta = mcp.Meta{MetaReason: refused.Reason}
		result.addText(refused.Error())
		if refused.Reason == core.ReasonLost {
			result.Meta[metaFilesID] = refused.FilesID
			result.ResultType = resultComplete
			return result, nil // its text already describes the loss
		}
	case err != nil:
		return nil, err
	default:
		result = &toolResult{Content: list(answer.Content), StructuredContent: answer.StructuredContent, IsError: answer.IsError}
		result.Meta = mcp.Meta(answer.Meta)
	}
	c.addNotice(result) // Also after a refusal: the next call finds the sandbox, and cannot know that it is new.
	result.ResultType = resultComplete
	return result, nil
}

// asError returns the error of forward for a method whose result cannot hold a refusal.
func asError(err error) error {
	refused, ok := errors.AsType[*core.Refusal](err)
	if !ok {
		return err
	}
	data := fmt.Appendf(nil, `{"reason":%q}`, refused.Reason)
	return &jsonrpc.Error{Code: codeRefused, Message: refused.Error(), Data: data}
}

// forward returns the sandbox's result, its *jsonrpc.Error, or a *core.Refusal.
func (c *call) forward(ofSDK context.Context, asked upstream.Call) (result *sandboxResult, _ error) {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	defer context.AfterFunc(ofSDK, cancel)()
	asked.Reserve = c.reserve
	if c.progress != nil {
		asked.Progress = c.progress.passOn
		c.Waiting = func(s v1alpha1.SandboxAcquireStatus) {
			c.progress.waiting(core.WaitsFor(s.Phase, s.Reason, s.Message))
		}
	}
	var own *jsonrpc.Error
	err := c.Do(ctx, func(sandbox *sandboxclient.Sandbox) (err error) {
		if result, err = c.send(ctx, sandbox, asked); errors.As(err, &own) {
			return nil
		}
		return err
	})
	if c.Entry != nil && err == nil {
		answered := cmp.Or(result, &sandboxResult{IsError: true})
		c.Entry.NoteToolResult(answered.IsError, answered.StructuredContent)
	}
	tool, _ := asked.Params["name"].(string)
	c.Record(ctx, asked.Method, tool, err)
	if own != nil { // With its data it could pass for a refusal.
		return nil, &jsonrpc.Error{Code: own.Code, Message: strings.TrimSpace(own.Message + " " + c.Loss.Notice())}
	}
	if err == nil {
		return result, nil
	}
	refused := core.Classify(err)
	if refused.Status == http.StatusUnauthorized {
		return nil, core.Refuse(refused.Reason,
			"the API server could not confirm your token: call again with a fresh one")
	}
	return nil, refused
}

// send calls a sandbox, and keeps it in use meanwhile.
func (c *call) send(ctx context.Context, sandbox *sandboxclient.Sandbox, asked upstream.Call) (*sandboxResult, error) {
	ctx, cancel := context.WithCancelCause(c.WithPod(ctx))
	defer cancel(nil)
	c.Hold(ctx, cancel)
	session, done, err := c.connect(ctx, sandbox)
	if err != nil {
		return nil, err
	}
	defer done()
	if c.progress != nil {
		defer every(c.Clock, silenceCheck, c.progress.breakSilence)()
	}
	data, err := session.Call(ctx, asked)
	var result *sandboxResult
	if err == nil {
		result, err = parseResult(data, session)
	}
	if tool, isCall := asked.Params["name"].(string); isCall && err == nil {
		c.reportLoss(ctx, session, tool, result)
	} else if isCall && core.IsBroken(err) {
		c.AwaitCause(ctx)
	}
	_, own := errors.AsType[*jsonrpc.Error](err)
	if err == nil || own || core.IsNotSent(err) {
		return result, err
	}
	return nil, interrupted(cmp.Or(context.Cause(ctx), err))
}

// interrupted is the refusal of a call that was sent.
func interrupted(err error) error {
	switch {
	case core.IsRefusal(err):
		return err
	case core.IsBroken(err), errors.Is(err, core.ErrGone):
		return core.Refuse(core.ReasonInterrupted,
			"the sandbox ended while the tool ran, or its connection broke (%v); it may have run in part", err)
	}
	return core.Refuse(core.ReasonInterrupted, "the tool returned no result (%v); it may have run in part", err)
}

// connect finds or opens the MCP session with a sandbox.
func (c *call) connect(ctx context.Context, sandbox *sandboxclient.Sandbox) (_ *upstream.Session, done func(), _ error) {
	port, err := portOf(c.Route, sandbox.Addresses)
	if err != nil {
		return nil, nil, err
	}
	key := sessionKey{Run: core.RunOf(sandbox), port: port, path: pathOf(c.Route), sse: c.Route.Transport == core.TransportSSE}
	ctx, cancel := context.WithTimeout(ctx, c.Wait)
	defer cancel()
	session, done, err := c.sessions.use(ctx, key, func() (*upstream.Session, error) {
		_, number, _ := net.SplitHostPort(sandbox.Addresses[port])
		// Many servers refuse every other Host, against DNS rebinding.
		at := &url.URL{Scheme: "http", Host: "localhost:" + number, Path: key.path}
		endpoint := upstream.Endpoint{Transport: c.Reach(sandbox, port), URL: at, SSE: key.sse}
		if c.IsToolPort(port) && key.path == "/mcp" && !key.sse {
			return upstream.OpenToolServer(ctx, endpoint), nil
		}
		return upstream.Open(ctx, endpoint, c.reserve)
	})
	switch {
	case err == nil || core.IsRefusal(err) || core.IsNotSent(err):
		return session, done, err
	case core.IsBroken(err) || ctx.Err() != nil:
		return nil, nil, core.NotSentError{Err: err}
	}
	return nil, nil, core.Refuse(core.ReasonNoMCPServer, "port %s of sandbox %s did not start an MCP session at %s (%v): "+
		"give the port, path and transport of its MCP server, or set toolServer in its class",
		port, sandbox.Name, key.path, err)
}

func pathOf(r core.Route) string {
	if r.Transport == core.TransportSSE {
		return cmp.Or(r.Path, "/sse")
	}
	return cmp.Or(r.Path, "/mcp")
}

// portOf returns the port that was named, else the sandbox's only one, else mcp.
func portOf(r core.Route, addresses map[string]string) (string, error) {
	names := slices.Sorted(maps.Keys(addresses))
	if r.Port == "" && len(names) == 1 {
		return names[0], nil
	}
	if name := cmp.Or(r.Port, "mcp"); slices.Contains(names, name) {
		return name, nil
	}
	return "", core.Refuse(v1alpha1.StatusReasonUnknownPort, "the sandbox has the ports %s: "+
		"set the port parameter to the one that serves MCP", strings.Join(names, ", "))
}
