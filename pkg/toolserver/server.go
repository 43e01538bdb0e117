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
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/peers"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/build"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/diskguard"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/front"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/gitbaseline"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/interpreter"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/metrics"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/snapshot"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/starvation"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/template"
)

const (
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
	variables      *environment.Variables
	e2bVariables   *environment.Variables
	processes      *process.Table
	interpreter    *interpreter.Interpreter
	network        *environment.Network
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
	limits     *mcptools.Limits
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
	if err := s.network.ServeNames(ctx); err != nil {
		return err
	}
	if os.Getpid() == 1 && os.Getuid() == 0 && !o.FullRoot {
		environment.RemoveClosedFolders(o.outsideDataVolumes(environment.AptFolders), filesystem.Writable)
		environment.ConfigureApt(environment.AptSettingsFile(), environment.AptSettingsOfImage)
	}
	if s.snapshots != nil { // What has been prepared so far counts as part of the image.
		go func() { debug.SetMemoryLimit(softMemoryLimit + s.snapshots.List()) }()
	}
	web := &http.Server{Handler: s.handler(ctx), ReadHeaderTimeout: 10 * time.Second}
	if o.FullRoot {
		local, err := callers.FindLocal(os.Getenv(environment.NodeAddressesVariable))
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
	close(s.network.Connected)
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
		go starvation.Watch(ctx, os.DirFS("/"), max(o.Services, 1), environment.RecordStarvation)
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
		variables:      environment.LoadVariables(environment.OnlyInSandbox(environment.VariablesFile), o.AwaitVariables),
		e2bVariables:   environment.LoadVariables(environment.OnlyInSandbox(environment.E2bVariablesFile), false),
		defaultTimeout: cmp.Or(o.DefaultTimeout, mcptools.DefaultTimeout),
		maxOutput:      min(max(o.MaxOutput, 0), mcptools.MaxContent),
		maxSaved:       o.MaxSaved,
		gitBaseline:    o.GitBaseline,
		heartbeat:      mcptools.HeartbeatInterval,
		memory:         memory.NewWatch(os.DirFS("/")),
		network:        o.environment().NewNetwork(),
		limits:         mcptools.NewLimits(),
	}
	s.notices = notices{s.network, diskguard.New(o.GuardedDisks)}
	runner, image, err := o.environment().DefaultRunner(s.variables, s.e2bVariables)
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
		Base: runner, Processes: s.processes, File: environment.OnlyInSandbox(templateFile), OnAdopt: s.switchRunner,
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
	cores := func() float64 { return environment.UsableCores(own, runner.Env) }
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
	return refuseWebPages(environment.NoteE2B(s.e2bVariables, mux))
}

// fronts serves MCP and the routes of package front.
func (s *server) fronts(serving context.Context) http.Handler {
	tools := &mcptools.Server{
		Runner: s.runner, Processes: s.processes, Interpreter: s.interpreter, Memory: s.memory, Template: s.template,
		Snapshots: s.snapshots, Saved: s.saved, Limits: s.limits, Notices: s.notices.AddTo, Heartbeat: s.heartbeat,
		DefaultTimeout: s.defaultTimeout, MaxOutput: s.maxOutput, GitBaseline: s.gitBaseline,
	}
	mux := http.NewServeMux()
	mux.Handle("/mcp", tools.Handler(serving))
	front.New(front.Config{
		Runner: s.runner, Processes: s.processes, Interpreter: s.interpreter, Memory: s.memory,
		Metrics: s.metrics, DefaultTimeout: s.defaultTimeout, Serving: serving,
		Template: s.template, Notices: s.notices, SudoUser: s.sudoUser, E2BWorkdir: s.e2bWorkdir,
	}).Register(mux)
	return mux
}

// refuseWebPages is needed because any page can reach a forwarded port, by DNS rebinding even as its own origin. Browsers send Origin with
// every POST. A GET of the page's own origin has none, so that is recognised by a browser's other headers.
func refuseWebPages(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fromPage := r.Header.Get("Referer") != "" || r.Header.Get("Sec-Fetch-Site") != "" || strings.HasPrefix(r.UserAgent(), "Mozilla/")
		if r.Header.Get("Origin") != "" || fromPage && r.Method == http.MethodGet && r.URL.Path != "/healthz" {
			http.Error(w, "web pages may not call these tools: send the request without an Origin header", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// withRoster adds the route at which a member of a group gets its peers. The guard alone protects it, because an API
// server with hostNetwork may call from the pod's own node.
func (o Options) withRoster(ctx context.Context, network *environment.Network, next http.Handler) (http.Handler, error) {
	if !o.Group {
		return next, nil
	}
	member, err := peers.Listen(ctx, &net.UDPAddr{Port: peers.ProbePort}, network.PublishMembers)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("PUT "+peers.Path, member)
	mux.Handle("/", next)
	return mux, nil
}
