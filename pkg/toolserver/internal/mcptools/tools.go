// Package mcptools offers commands, files and code to models, as MCP tools. Like package front, which serves programs,
// it leaves processes to process.Runner and files to filesystem.Files.
package mcptools

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/front"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/interpreter"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/snapshot"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/template"
)

// MaxCalls is how many tool calls run at once.
const MaxCalls = 64

// Server serves the tools of one Runner.
type Server struct {
	Runner      *process.Runner
	Processes   *process.Table
	Interpreter *interpreter.Interpreter
	Memory      *memory.Watch
	Template    *template.Current
	Snapshots   *snapshot.Service // nil without snapshots
	Saved       *filesystem.SavedOutputs
	Limits      *Limits
	// Notices adds to a notice, which may be empty, what concerns the whole sandbox.
	Notices func(string) string
	// DefaultTimeout and MaxOutput apply to a call that sets no limit of its own.
	DefaultTimeout time.Duration
	MaxOutput      int
	// Heartbeat is how often a call without output reports its progress.
	Heartbeat time.Duration
	// GitBaseline is the folder with a copy of a project, if that is a git repository.
	GitBaseline string
}

// Limits count the calls of a whole sandbox, so they outlast the Server of one Runner.
type Limits struct {
	// calls holds a token for each running call, and largeMessage one for the request whose turn it is.
	calls, largeMessage chan struct{}
	requests            mcpserver.StatelessRequests
}

// NewLimits returns Limits with no call running.
func NewLimits() *Limits {
	return &Limits{calls: make(chan struct{}, MaxCalls), largeMessage: make(chan struct{}, 1)}
}

// Handler serves MCP. Its calls are cancelled when serving ends.
func (s *Server) Handler(serving context.Context) http.Handler {
	tools := s.tools(serving)
	// The SDK's check of the Host header would refuse a proxy that dials localhost. The tool server refuses web pages
	// itself instead.
	options := &mcp.StreamableHTTPOptions{Stateless: true, DisableLocalhostProtection: true}
	return s.admit(mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return tools }, options))
}

// tools returns the MCP server. Its calls are cancelled when serving ends.
func (s *Server) tools(serving context.Context) *mcp.Server {
	tools := mcpserver.Wrap(mcp.NewServer(&mcp.Implementation{Name: "sandbox-tools", Version: version.Version}, &mcp.ServerOptions{
		Instructions: "The working folder is " + s.Runner.Files.Workdir + ". Commands and relative paths start there.",
		Capabilities: &mcp.ServerCapabilities{Tools: &mcp.ToolCapabilities{}},
	}))
	readOnly := &mcp.ToolAnnotations{ReadOnlyHint: true}
	mcpserver.AddTool(tools, &mcp.Tool{Name: "run_command", Description: s.describeRunCommand()}, tool(serving, s, s.runCommand))
	mcpserver.AddTool(tools, &mcp.Tool{
		Name: "read_file", Annotations: readOnly,
		Description: fmt.Sprintf("Read a file, by default at most %d bytes per call. "+
			"To continue, pass next_offset as offset.", cmp.Or(s.MaxOutput, MaxContent)),
	}, tool(serving, s, s.readFile))
	mcpserver.AddTool(tools, &mcp.Tool{
		Name: "write_file", Description: "Write a file or append to it. Missing folders are created.",
	}, tool(serving, s, s.writeFile))
	mcpserver.AddTool(tools, &mcp.Tool{
		Name:        "edit_file",
		Description: "Replace one exact piece of text in a file. It fails if the text is missing or occurs more than once.",
	}, tool(serving, s, s.editFile))
	mcpserver.AddTool(tools, &mcp.Tool{
		Name: "list_files", Annotations: readOnly, Description: "List a folder, or a single file.",
	}, tool(serving, s, s.listFiles))
	mcpserver.AddTool(tools, &mcp.Tool{
		Name: "remove_file", Description: "Remove a file or a folder.",
	}, tool(serving, s, s.removeFile))
	mcpserver.AddTool(tools, &mcp.Tool{
		Name:        "start_process",
		Description: "Start a server or a long job in the background. It runs until it ends, you stop it, or the sandbox is idle.",
	}, tool(serving, s, s.startProcess))
	mcpserver.AddTool(tools, &mcp.Tool{
		Name:        "check_process",
		Description: "Get the new output and the exit code of a background process, or write to its input. Without a pid, list them.",
	}, tool(serving, s, s.checkProcess))
	mcpserver.AddTool(tools, &mcp.Tool{
		Name: "stop_process", Description: "Stop a background process and everything that it has started.",
	}, tool(serving, s, s.stopProcess))
	if languages := s.Interpreter.Languages(); len(languages) > 0 {
		mcpserver.AddTool(tools, &mcp.Tool{
			Name: "run_code", Description: describeRunCode(languages),
		}, tool(serving, s, s.runCode))
	} else {
		tools.Withhold("run_code", errors.New("code needs Python, bash or Node.js: use an image that has one of them"))
	}
	return tools.Server
}

// call is what a tool has beside its arguments.
type call struct {
	*mcp.CallToolRequest
	*request
	// runner is that of the default user, and ending reports whether the tool server is shutting down.
	runner *process.Runner
	ending func() bool
}

// toolsWhileOverdue still work after a due suspension has failed.
var toolsWhileOverdue = []string{"read_file", "list_files", "remove_file"}

// toolFunc is what a tool does.
type toolFunc[In, Out any] = func(context.Context, call, In) (Out, error)

// tool makes a handler of run. Its context ends with the HTTP request, which the SDK arranges for the newest revision only.
func tool[In, Out any](serving context.Context, s *Server, run toolFunc[In, Out]) mcp.ToolHandlerFor[In, Out] {
	return func(ctx context.Context, req *mcp.CallToolRequest, in In) (_ *mcp.CallToolResult, out Out, err error) {
		if s.Snapshots != nil && !slices.Contains(toolsWhileOverdue, req.Params.Name) {
			if err := s.Snapshots.Refusal(); err != nil {
				return nil, out, err
			}
		}
		select {
		case s.Limits.calls <- struct{}{}:
			defer func() { <-s.Limits.calls }()
		default:
			return nil, out, fmt.Errorf("%d calls are running in this sandbox: call again when one has ended", cap(s.Limits.calls))
		}
		c := call{CallToolRequest: req, request: ctx.Value(requestContextKey{}).(*request)}
		c.runner = s.Runner.Default()
		c.ending = func() bool { return serving.Err() != nil }
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		defer context.AfterFunc(c.ctx, func() { cancel(nil) })()
		defer context.AfterFunc(serving, func() { cancel(front.ErrEnding) })()
		out, err = run(ctx, c, in)
		if attaches, ok := any(out).(attacher); ok && err == nil && len(attaches.attachments()) > 0 {
			text, err := json.Marshal(out) // the SDK adds this only to a result without content
			content := append([]mcp.Content{&mcp.TextContent{Text: string(text)}}, attaches.attachments()...)
			return &mcp.CallToolResult{Content: content}, out, err
		}
		return nil, out, c.runner.Files.WithRemedy(err)
	}
}

// attacher is a tool's result that has more content than its JSON, such as images.
type attacher interface{ attachments() []mcp.Content }
