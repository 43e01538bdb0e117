package toolserver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/front"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// tools returns the MCP server. Its calls are cancelled when serving ends.
func (s *server) tools(serving context.Context) *mcp.Server {
	tools := mcpserver.Wrap(mcp.NewServer(&mcp.Implementation{Name: "sandbox-tools", Version: version.Version}, &mcp.ServerOptions{
		Instructions: "The working folder is " + s.files.Workdir + ". Commands and relative paths start there.",
		Capabilities: &mcp.ServerCapabilities{Tools: &mcp.ToolCapabilities{}},
	}))
	readOnly := &mcp.ToolAnnotations{ReadOnlyHint: true}
	mcpserver.AddTool(tools, &mcp.Tool{Name: "run_command", Description: s.describeRunCommand()}, tool(serving, s, s.runCommand))
	mcpserver.AddTool(tools, &mcp.Tool{
		Name: "read_file", Annotations: readOnly,
		Description: fmt.Sprintf("Read a file, by default at most %d bytes per call. "+
			"To continue, pass next_offset as offset.", cmp.Or(s.maxOutput, maxContent)),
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
	if languages := s.interpreter.Languages(); len(languages) > 0 {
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
func tool[In, Out any](serving context.Context, s *server, run toolFunc[In, Out]) mcp.ToolHandlerFor[In, Out] {
	return func(ctx context.Context, req *mcp.CallToolRequest, in In) (_ *mcp.CallToolResult, out Out, err error) {
		if s.snapshots != nil && !slices.Contains(toolsWhileOverdue, req.Params.Name) {
			if err := s.snapshots.Refusal(); err != nil {
				return nil, out, err
			}
		}
		select {
		case s.calls <- struct{}{}:
			defer func() { <-s.calls }()
		default:
			return nil, out, fmt.Errorf("%d calls are running in this sandbox: call again when one has ended", cap(s.calls))
		}
		c := call{CallToolRequest: req, request: ctx.Value(requestContextKey{}).(*request)}
		c.runner = s.runner.Default()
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
