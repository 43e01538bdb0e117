// Package toolserver serves commands, files and code as the first process of any image: over MCP for models, and through package front for programs.
//
// It is not a jail and does not ask who calls: the pod is the jail, and its NetworkPolicy says who may call. It imports nothing of
// Kubernetes, because every sandbox gets a copy of it.
package toolserver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/pkg/canary"
	"github.com/altairalabs/omnia-sandboxes/pkg/graceful"
	"github.com/altairalabs/omnia-sandboxes/pkg/stateless"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/front"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/interpreter"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/toolschema"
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

// Options are the flags of sandbox-tools serve.
type Options struct {
	Addr, Workdir string
	// Shell runs command lines if the image has it. Otherwise /bin/sh does.
	Shell string
	// DefaultTimeout is for commands whose call sets none. Zero means a minute.
	DefaultTimeout time.Duration
	// MaxOutput limits the bytes of output in a result whose call sets no limit. Zero means that there is no such limit.
	MaxOutput int
	// MaxSaved limits the bytes of all files with saved output together.
	MaxSaved int64
	// Canary and ControlHash configure a canary.Gate. Without a canary, the server serves at once.
	Canary, ControlHash string
	// AwaitVariables refuses commands until the API server has sent the claim's variables.
	AwaitVariables bool
}

type server struct {
	workdir        string
	shell          string
	env            environment
	defaultTimeout time.Duration
	maxOutput      int
	heartbeat      time.Duration
	saved          *savedOutputs
	memory         *memory.Watch
	variables      *variables
	processes      *process.Table
	interpreter    *interpreter.Interpreter
	// writing is held while a file is written, so that edits of one file that a model sends at once do not undo each other.
	writing sync.Mutex
	// calls holds a token for each running call, and largeMessage one for the request whose turn it is.
	calls, largeMessage chan struct{}
	requests            stateless.Requests
}

// Run serves until ctx ends, and then kills the commands that run. It takes the process for its own: it sets
// a soft memory limit and reserves threads, and as PID 1 it reaps orphans, guards the container's memory and prepares
// apt for root.
func (o Options) Run(ctx context.Context) error {
	process.ReserveThreads()
	s, err := newServer(o)
	if err != nil {
		return err
	}
	debug.SetMemoryLimit(softMemoryLimit)
	web := &http.Server{Handler: s.handler(ctx), ReadHeaderTimeout: 10 * time.Second}
	if err := o.awaitPolicy(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	listener, err := o.listen()
	if err != nil {
		return err
	}
	if os.Getpid() == 1 {
		process.ReapOrphans()
		go s.memory.Guard(ctx)
		if os.Getuid() == 0 {
			removeClosedFolders(aptFolders, writable)
			configureApt(aptSettingsFile(), aptSettingsOfImage)
		}
	}
	log.Printf("serving http://%s/mcp in %s", listener.Addr(), s.workdir)
	defer s.stop()
	return graceful.Serve(ctx, web, listener, shutdownTimeout)
}

// stop kills the background processes and the code contexts.
func (s *server) stop() {
	s.interpreter.Close()
	for _, p := range s.processes.Running() {
		_ = p.Signal(syscall.SIGKILL) // it may have ended
	}
}

func (o Options) listen() (net.Listener, error) {
	listener, err := net.Listen("tcp", o.Addr)
	if err != nil {
		return nil, fmt.Errorf("%w: choose a free port above 1023", err)
	}
	return listener, nil
}

// awaitPolicy returns nil once the pod's NetworkPolicy is enforced, or ctx has ended.
func (o Options) awaitPolicy(ctx context.Context) error {
	if o.Canary == "" {
		return nil
	}
	err := canary.Gate{Canary: canary.At(o.Canary), Listen: o.listen, ControlHash: o.ControlHash}.Await(ctx)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("waiting for the NetworkPolicy: %w", err)
	}
	return nil
}

func newServer(o Options) (*server, error) {
	workdir, err := filepath.Abs(o.Workdir)
	if err == nil {
		err = os.MkdirAll(workdir, 0o755)
	}
	if err != nil {
		return nil, fmt.Errorf("making the working folder: %w: give --workdir a folder on a writable volume", err)
	}
	env := commandEnvironment(workdir)
	storedIn := ""
	if os.Getpid() == 1 { // outside a sandbox, the file would be shared with other servers
		storedIn = variablesFile
	}
	s := &server{
		variables:      loadVariables(storedIn, o.AwaitVariables),
		workdir:        workdir,
		shell:          findShell(o.Shell, env, workdir),
		env:            env,
		defaultTimeout: cmp.Or(o.DefaultTimeout, defaultTimeout),
		maxOutput:      min(max(o.MaxOutput, 0), maxContent),
		heartbeat:      heartbeatInterval,
		saved:          newSavedOutputs(savedOutputFolder, o.MaxSaved),
		memory:         memory.NewWatch(os.DirFS("/")),
		calls:          make(chan struct{}, maxCalls),
		largeMessage:   make(chan struct{}, 1),
	}
	s.processes = &process.Table{MemoryKills: s.memory.KernelKills}
	s.interpreter = interpreter.New(s.python, s.memory)
	return s, nil
}

// tools returns the MCP server. Its calls are cancelled when serving ends.
func (s *server) tools(serving context.Context) *mcp.Server {
	tools := toolschema.Wrap(mcp.NewServer(&mcp.Implementation{Name: "sandbox-tools", Version: version.Version}, &mcp.ServerOptions{
		Instructions: "The working folder is " + s.workdir + ". Commands and relative paths start there.",
		Capabilities: &mcp.ServerCapabilities{Tools: &mcp.ToolCapabilities{}},
	}))
	readOnly := &mcp.ToolAnnotations{ReadOnlyHint: true}
	toolschema.Add(tools, &mcp.Tool{Name: "run_command", Description: s.describeRunCommand()}, tool(serving, s, s.runCommand))
	toolschema.Add(tools, &mcp.Tool{
		Name: "read_file", Annotations: readOnly,
		Description: fmt.Sprintf("Read a file, by default at most %d bytes per call. "+
			"To continue, pass next_offset as offset.", cmp.Or(s.maxOutput, maxContent)),
	}, tool(serving, s, inTurn(s.readFile)))
	toolschema.Add(tools, &mcp.Tool{
		Name: "write_file", Description: "Write a file or append to it. Missing folders are created.",
	}, tool(serving, s, s.writeFile))
	toolschema.Add(tools, &mcp.Tool{
		Name: "edit_file", Description: "Replace one exact piece of text in a file. It fails if the text is missing or occurs more than once.",
	}, tool(serving, s, s.editFile))
	toolschema.Add(tools, &mcp.Tool{
		Name: "list_files", Annotations: readOnly, Description: "List a folder, or a single file.",
	}, tool(serving, s, inTurn(s.listFiles)))
	toolschema.Add(tools, &mcp.Tool{
		Name: "remove_file", Description: "Remove a file or a folder.",
	}, tool(serving, s, inTurn(s.removeFile)))
	toolschema.Add(tools, &mcp.Tool{
		Name: "start_process", Description: "Start a server or a long job in the background. It runs until it ends, you stop it, or the sandbox is idle.",
	}, tool(serving, s, s.startProcess))
	toolschema.Add(tools, &mcp.Tool{
		Name: "check_process", Description: "Get the new output and the exit code of a background process, or write to its input. Without a pid, list them.",
	}, tool(serving, s, s.checkProcess))
	toolschema.Add(tools, &mcp.Tool{
		Name: "stop_process", Description: "Stop a background process and everything that it has started.",
	}, tool(serving, s, s.stopProcess))
	if _, err := s.findPython(); err == nil {
		toolschema.Add(tools, &mcp.Tool{Name: "run_code", Description: describeRunCode}, tool(serving, s, s.runCode))
	} else {
		tools.Withhold("run_code", err)
	}
	return tools.Server
}

func (s *server) handler(serving context.Context) http.Handler {
	tools := s.tools(serving)
	// The SDK's check of the Host header would refuse a proxy that dials localhost. refuseWebPages takes its place.
	options := &mcp.StreamableHTTPOptions{Stateless: true, DisableLocalhostProtection: true}
	mux := http.NewServeMux()
	mux.Handle("/mcp", s.admit(mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return tools }, options)))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.Handle("PUT /variables", s.variables)
	front.New(front.Config{Sandbox: s, Processes: s.processes, Interpreter: s.interpreter}).Register(mux)
	return refuseWebPages(mux)
}

// call is what a tool has beside its arguments.
type call struct {
	*mcp.CallToolRequest
	*request
	// endFileTurn is nil unless the tool was given to inTurn.
	endFileTurn func()
}

// toolFunc is what a tool does.
type toolFunc[In, Out any] = func(context.Context, call, In) (Out, error)

// tool makes a handler of run. Its context ends with the HTTP request, which the SDK arranges for the newest revision only.
func tool[In, Out any](serving context.Context, s *server, run toolFunc[In, Out]) mcp.ToolHandlerFor[In, Out] {
	return func(ctx context.Context, req *mcp.CallToolRequest, in In) (_ *mcp.CallToolResult, out Out, err error) {
		select {
		case s.calls <- struct{}{}:
			defer func() { <-s.calls }()
		default:
			return nil, out, fmt.Errorf("%d calls are running in this sandbox: call again when one has ended", cap(s.calls))
		}
		c := call{CallToolRequest: req, request: ctx.Value(requestContextKey{}).(*request)}
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		defer context.AfterFunc(c.ctx, func() { cancel(nil) })()
		defer context.AfterFunc(serving, func() { cancel(errors.New("the sandbox is ending")) })()
		out, err = run(ctx, c, in)
		if attaches, ok := any(out).(attacher); ok && err == nil && len(attaches.attachments()) > 0 {
			text, err := json.Marshal(out) // the SDK adds this only to a result without content
			return &mcp.CallToolResult{Content: append([]mcp.Content{&mcp.TextContent{Text: string(text)}}, attaches.attachments()...)}, out, err
		}
		return nil, out, s.withRemedy(err)
	}
}

// attacher is a tool's result that has more content than its JSON, such as images.
type attacher interface{ attachments() []mcp.Content }
