// Package toolserver serves commands, files and code as the first process of any image: over MCP for models, and through package front for programs.
//
// It is not a jail and does not ask who calls: the pod is the jail, and its NetworkPolicy says who may call. With full
// root it only refuses the pod's own processes, and with reuse or in a group all who lack its secret ID. It imports
// nothing of Kubernetes, because every sandbox gets a copy.
package toolserver

import (
	"cmp"
	"context"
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

	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/build"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/diskguard"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/front"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/gitbaseline"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/interpreter"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/metrics"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/snapshot"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/starvation"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/template"
)

const (
	// maxCalls is how many tool calls run at once.
	maxCalls = 64
	// softMemoryLimit is where the garbage collector begins to hurry: the container's memory is meant for the commands.
	softMemoryLimit = 48 << 20
	// shutdownTimeout is how long the last answers may take to be sent.
	shutdownTimeout = 500 * time.Millisecond
	// savedOutputFolder has the output that did not fit into results.
	savedOutputFolder = "/tmp/sandbox-output"
	// DefaultMaxSaved is the default of Options.MaxSaved.
	DefaultMaxSaved = 64 << 20
)

type server struct {
	files          *filesystem.Files
	runner         *process.Runner
	defaultTimeout time.Duration
	maxOutput      int
	heartbeat      time.Duration
	saved          *filesystem.SavedOutputs
	memory         *memory.Watch
	metrics        *metrics.Recorder
	variables      *variables
	e2bVariables   *variables
	processes      *process.Table
	interpreter    *interpreter.Interpreter
	network        *network
	notices        notices
	snapshots      *snapshot.Service // nil without snapshots
	template       *template.Current
	builder        *build.Builder
	stopBuild      context.CancelFunc
	maxSaved       int64
	sudoUser       string
	e2bWorkdir     string
	gitBaseline    string
	// switching is held while a template replaces the runner, and all that depends on it. No request runs meanwhile.
	switching sync.Mutex
	// gated serves the routes that wait for snapshots. renewGated builds it for the current runner.
	gated      http.Handler
	renewGated func()
	// calls holds a token for each running call, and largeMessage one for the request whose turn it is.
	calls, largeMessage chan struct{}
	requests            mcpserver.StatelessRequests
}

// Run serves until ctx ends, and then kills the commands that run. It takes the process for its own: it sets
// a soft memory limit and reserves threads, and as PID 1 it reaps orphans, guards the container's memory and prepares
// apt for root.
func (o Options) Run(ctx context.Context) error {
	process.ReserveThreads()
	if err := o.checkDataVolumes(); err != nil {
		return err
	}
	if o.ReuseKey == "" {
		return o.serve(ctx, nil)
	}
	if os.Getpid() != 1 {
		return errors.New("--reuse empties /dev/shm and the volumes: run it as the first process of a container")
	}
	guard, err := o.awaitOrder(ctx)
	if err != nil || ctx.Err() != nil {
		return err
	}
	err = o.serve(ctx, guard)
	if o.Group || ctx.Err() == nil {
		return err
	}
	return errors.Join(err, checkLayer())
}

// serve takes a nil guard without a ReuseKey.
func (o Options) serve(ctx context.Context, guard *poduse.Guard) error {
	if o.TrustFolder != "" {
		if err := PrepareTrust(o.TrustFolder); err != nil {
			return err
		}
	}
	s, err := newServer(o)
	if err != nil {
		return err
	}
	debug.SetMemoryLimit(softMemoryLimit)
	if err := s.network.serveNames(ctx); err != nil {
		return err
	}
	if os.Getpid() == 1 && os.Getuid() == 0 && !o.FullRoot {
		removeClosedFolders(o.outsideDataVolumes(aptFolders), filesystem.Writable)
		configureApt(aptSettingsFile(), aptSettingsOfImage)
	}
	if s.snapshots != nil { // What has been prepared so far counts as part of the image.
		go func() { debug.SetMemoryLimit(softMemoryLimit + s.snapshots.List()) }()
	}
	web := &http.Server{Handler: s.handler(ctx), ReadHeaderTimeout: 10 * time.Second}
	if o.FullRoot {
		local, err := callers.FindLocal(os.Getenv(nodeAddressesVariable))
		if err != nil {
			return fmt.Errorf("finding the addresses from which the sandbox's own processes could call: %w", err)
		}
		web.Handler = local.Refuse(web.Handler)
	}
	if guard != nil {
		web.Handler, err = o.withRoster(ctx, s.network, web.Handler)
		if err != nil {
			return err
		}
		guard.Protect(web)
	}
	if err := o.awaitPolicy(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	close(s.network.connected)
	if s.snapshots == nil { // with snapshots, they are installed after the image's files have been listed
		s.network.InstallCertificates()
	}
	if o.GitBaseline != "" { // only now, because git is the image's program
		if err := gitbaseline.Create(ctx, *s.runner, o.GitBaseline, o.GitSameRoot); err != nil {
			log.Printf("%s gets no git repository: %q", o.GitBaseline, err)
		}
	}
	if guard != nil {
		if err := announceUse(guard.Number()); err != nil {
			return err
		}
	}
	listener, err := o.listen()
	if err != nil {
		return err
	}
	if os.Getpid() == 1 {
		process.ReapOrphans()
		go s.memory.Guard(ctx)
	}
	if disk := s.notices.disk; disk != nil {
		filesystem.SpaceRefusal = disk.Refusal
		go disk.Run(ctx)
	}
	if os.Getpid() == 1 && o.Evaluations {
		go starvation.Watch(ctx, os.DirFS("/"), max(o.Services, 1), recordStarvation)
	}
	go s.metrics.Run(ctx)
	log.Printf("serving http://%s/mcp in %s", listener.Addr(), s.files.Workdir)
	defer s.stop()
	context.AfterFunc(ctx, func() {
		if s.snapshots != nil && s.snapshots.Suspending() {
			_ = web.Close() // The requests that wait would never finish, and would only delay a resume.
		}
	})
	return httpx.ServeGracefully(ctx, web, listener, shutdownTimeout)
}

// stop kills the background processes and the code contexts.
func (s *server) stop() {
	s.switching.Lock()
	defer s.switching.Unlock()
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
	if o.Connect != nil {
		connected := make(chan error, 1)
		go func() { connected <- o.Connect() }()
		select {
		case err := <-connected:
			return err
		case <-ctx.Done():
			return nil
		}
	}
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
	s := &server{
		variables:      loadVariables(onlyInSandbox(variablesFile), o.AwaitVariables),
		e2bVariables:   loadVariables(onlyInSandbox(e2bVariablesFile), false),
		defaultTimeout: cmp.Or(o.DefaultTimeout, defaultTimeout),
		maxOutput:      min(max(o.MaxOutput, 0), maxContent),
		maxSaved:       o.MaxSaved,
		gitBaseline:    o.GitBaseline,
		heartbeat:      heartbeatInterval,
		memory:         memory.NewWatch(os.DirFS("/")),
		network:        o.newNetwork(),
		calls:          make(chan struct{}, maxCalls),
		largeMessage:   make(chan struct{}, 1),
	}
	s.notices = notices{s.network, diskguard.New(o.GuardedDisks)}
	runner, image, err := o.defaultRunner(s.variables, s.e2bVariables)
	if err != nil {
		return nil, err
	}
	if o.Sudo {
		s.sudoUser = runner.Files.User.Name
	}
	if image != nil {
		s.e2bWorkdir = image.E2BWorkdir
	}
	runner.Shell = runner.FindShell(o.Shell)
	s.memory.SingleProcess = o.Evaluations
	runner.KernelKills = s.memory.KernelKills
	s.processes = &process.Table{Runner: runner}
	s.useRunner(runner)
	s.template = &template.Current{
		Base: runner, Processes: s.processes, File: onlyInSandbox(templateFile), OnAdopt: s.switchRunner,
	}
	building, stopBuild := context.WithCancel(context.Background())
	s.stopBuild = stopBuild
	s.builder = build.New(building, s.template)
	s.builder.Image = image
	s.builder.Network = s.network
	s.builder.Notices = s.notices.AddTo
	if s.snapshots, err = o.newSnapshots(s.template, s.builder); err != nil {
		return nil, err
	}
	own := cgroup.Open(os.DirFS("/"))
	cores := func() float64 { return usableCores(own, runner.Env) }
	s.metrics = metrics.NewRecorder(own, cores, &metrics.Disk{Path: o.Disk, Limit: o.DiskLimit})
	return s, nil
}

// useRunner sets the Runner of the default user, and what depends on it.
func (s *server) useRunner(runner *process.Runner) {
	s.runner = runner
	s.files = runner.Files
	s.saved = filesystem.NewSavedOutputs(savedOutputFolder, s.maxSaved, s.files.User)
	s.interpreter = interpreter.New(runner, s.memory)
}

// switchRunner gives later requests the user, folder and variables of a template. The tools' descriptions name them too.
func (s *server) switchRunner(runner *process.Runner) {
	s.switching.Lock()
	defer s.switching.Unlock()
	s.useRunner(runner)
	s.renewGated()
}

// defaultRunner prepares the container for commands, and returns the Runner of the default user. The Image is
// nil without full root.
func (o Options) defaultRunner(ofClaim, ofE2B *variables) (*process.Runner, *build.Image, error) {
	if o.FullRoot {
		settings, err := o.prepareFullRoot()
		if err != nil {
			return nil, nil, err
		}
		return settings.newRunner(ofClaim, ofE2B), settings.image(o.UID), nil
	}
	if o.User != "" || o.UID != nil || o.Sudo {
		return nil, nil, errors.New("--user, --uid and --sudo need --full-root: add it, or leave them out")
	}
	workdir, err := makeWorkdir(o.Workdir)
	if err != nil {
		return nil, nil, err
	}
	return newRunner(workdir, ofClaim, ofE2B), nil, nil
}

func makeWorkdir(path string) (string, error) {
	workdir, err := filepath.Abs(path)
	if err == nil {
		err = os.MkdirAll(workdir, 0o755)
	}
	if err != nil {
		return "", fmt.Errorf("making the working folder: %w: give --workdir a folder on a writable volume", err)
	}
	return workdir, nil
}

// onlyInSandbox returns no file outside a sandbox, where it would be shared with other servers.
func onlyInSandbox(file string) string {
	if os.Getpid() != 1 {
		return ""
	}
	return file
}

func (s *server) handler(serving context.Context) http.Handler {
	s.renewGated = func() { s.gated = s.fronts(serving) }
	s.renewGated()
	mux := http.NewServeMux()
	if s.snapshots == nil {
		mux.Handle("/", s.gated)
	} else {
		context.AfterFunc(serving, s.stopBuild)
		builder, own := s.builder, s.snapshots.RefuseOtherSandboxes
		gated := http.NewServeMux()
		gated.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { s.gated.ServeHTTP(w, r) })
		gated.Handle("PUT "+snapshotapi.BuildFilesPath, own(builder.ReceiveFiles))
		gated.Handle("PUT "+snapshotapi.BuildPath, own(builder.Start))
		s.snapshots.Register(mux, gated)
		mux.Handle("GET "+snapshotapi.BuildPath, own(builder.Report))
	}
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.Handle("PUT /variables", s.variables)
	return refuseWebPages(noteE2B(s.e2bVariables, mux))
}

// fronts serves MCP and the routes of package front.
func (s *server) fronts(serving context.Context) http.Handler {
	tools := s.tools(serving)
	// The SDK's check of the Host header would refuse a proxy that dials localhost. refuseWebPages takes its place.
	options := &mcp.StreamableHTTPOptions{Stateless: true, DisableLocalhostProtection: true}
	mux := http.NewServeMux()
	mux.Handle("/mcp", s.admit(mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return tools }, options)))
	front.New(front.Config{
		Runner: s.runner, Processes: s.processes, Interpreter: s.interpreter, Memory: s.memory,
		Metrics: s.metrics, DefaultTimeout: s.defaultTimeout, Serving: serving,
		Template: s.template, Notices: s.notices, SudoUser: s.sudoUser, E2BWorkdir: s.e2bWorkdir,
	}).Register(mux)
	return mux
}
