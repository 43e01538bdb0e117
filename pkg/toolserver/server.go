// Package toolserver serves commands and files over MCP, as the first process of any image.
//
// It refuses to be a jail or to ask who calls: the pod is the jail, and its NetworkPolicy says who may call. It remembers nothing
// between calls, and imports nothing of Kubernetes, because every sandbox gets a copy of it.
package toolserver

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/pkg/graceful"
	"github.com/altairalabs/omnia-sandboxes/pkg/stateless"
	"github.com/altairalabs/omnia-sandboxes/pkg/version"
)

const (
	// maxCalls is how many tool calls run at once.
	maxCalls = 64
	// softMemoryLimit is where the garbage collector begins to hurry: the container's memory is meant for the commands.
	softMemoryLimit = 48 << 20
	// shutdownTimeout is how long the last answers may take to be sent.
	shutdownTimeout = 500 * time.Millisecond
)

type server struct {
	workdir string
	shell   string
	env     []string
	// calls holds a token for each running call, and largeMessage one for the request whose turn it is.
	calls, largeMessage chan struct{}
	requests            stateless.Requests
}

// Run serves /mcp and /healthz on addr until ctx ends, and then kills the commands that run. It takes the process for its own: it sets
// a soft memory limit, and reaps orphans if it is PID 1.
func Run(ctx context.Context, addr, workdir string) error {
	s, err := newServer(workdir)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return fmt.Errorf("%w: choose a free port above 1023", err)
	}
	debug.SetMemoryLimit(softMemoryLimit)
	if os.Getpid() == 1 {
		go reapOrphans()
	}
	log.Printf("serving http://%s/mcp in %s", listener.Addr(), s.workdir)
	web := &http.Server{Handler: s.handler(ctx), ReadHeaderTimeout: 10 * time.Second}
	return graceful.Serve(ctx, web, listener, shutdownTimeout)
}

func newServer(workdir string) (*server, error) {
	workdir, err := filepath.Abs(workdir)
	if err == nil {
		err = os.MkdirAll(workdir, 0o755)
	}
	if err != nil {
		return nil, fmt.Errorf("making the working folder: %w: give --workdir a folder on a writable volume", err)
	}
	return &server{
		workdir: workdir, shell: "/bin/sh", env: environment(workdir),
		calls: make(chan struct{}, maxCalls), largeMessage: make(chan struct{}, 1),
	}, nil
}

// handler serves the tools. Their calls are cancelled when serving ends.
func (s *server) handler(serving context.Context) http.Handler {
	tools := mcp.NewServer(&mcp.Implementation{Name: "sandbox-tools", Version: version.Version}, &mcp.ServerOptions{
		Instructions: "The working folder is " + s.workdir + ". Commands and relative paths start there.",
		Capabilities: &mcp.ServerCapabilities{Tools: &mcp.ToolCapabilities{}},
	})
	readOnly := &mcp.ToolAnnotations{ReadOnlyHint: true}
	mcp.AddTool(tools, &mcp.Tool{Name: "run_command", Description: "Run a command and wait for it. What it starts in the background " +
		"keeps running; redirect that output to a file to read it later."}, tool(serving, s, s.runCommand))
	mcp.AddTool(tools, &mcp.Tool{Name: "read_file", Description: "Read a file, at most 1 MiB a call.", Annotations: readOnly}, tool(serving, s, s.readFile))
	mcp.AddTool(tools, &mcp.Tool{Name: "write_file", Description: "Write a file or append to it. Missing folders are made."}, tool(serving, s, s.writeFile))
	mcp.AddTool(tools, &mcp.Tool{Name: "list_files", Description: "List a folder. A file lists itself.", Annotations: readOnly}, tool(serving, s, s.listFiles))
	mcp.AddTool(tools, &mcp.Tool{Name: "remove_file", Description: "Remove a file or a folder."}, tool(serving, s, s.removeFile))

	// The SDK's check of the Host header would refuse a proxy that dials localhost. admit refuses web pages in its place.
	options := &mcp.StreamableHTTPOptions{Stateless: true, DisableLocalhostProtection: true}
	mux := http.NewServeMux()
	mux.Handle("/mcp", s.admit(mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return tools }, options)))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	return mux
}

// call is what a tool has beside its arguments.
type call struct {
	*mcp.CallToolRequest
	*request
}

// tool makes a handler of run. Its context ends with the HTTP request, which the SDK arranges for the newest revision only.
func tool[In, Out any](serving context.Context, s *server, run func(context.Context, call, In) (Out, error)) mcp.ToolHandlerFor[In, Out] {
	return func(ctx context.Context, req *mcp.CallToolRequest, in In) (_ *mcp.CallToolResult, out Out, err error) {
		select {
		case s.calls <- struct{}{}:
			defer func() { <-s.calls }()
		default:
			return nil, out, fmt.Errorf("%d calls are running in this sandbox: call again when one has ended", cap(s.calls))
		}
		c := call{req, ctx.Value(requestContextKey{}).(*request)}
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		defer context.AfterFunc(c.ctx, func() { cancel(nil) })()
		defer context.AfterFunc(serving, func() { cancel(errors.New("the sandbox is ending")) })()
		out, err = run(ctx, c, in)
		return nil, out, s.withRemedy(err)
	}
}
