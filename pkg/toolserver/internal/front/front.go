// Package front serves a sandbox's processes, files, code and ports to programs, in the protocol that E2B's SDKs speak to a sandbox: Connect RPC
// with JSON, and some plain HTTP. Our own packages use it too, with a few more fields. It does not ask who calls.
//
// Where E2B's SDKs expect a different result from our packages, they are recognized by their requests: they send the
// header E2b-Sandbox-Id, and no timeout_ms with code.
package front

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"connectrpc.com/connect"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/interpreter"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/metrics"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/template"
)

const (
	// maxRequests is how many requests may be open at once. Streams, uploads and downloads all count. There may be as
	// many tunnels and as many foreground commands beside them, so that neither the visitors of a preview nor long
	// commands lock the owner out.
	maxRequests = 256
	// maxMessage is the limit of a message that is read as a whole.
	maxMessage = 4 << 20
	// maxKeepAlive is the longest silence on a stream. Proxies end silent connections.
	maxKeepAlive = 20 * time.Second

	processService = "/process.Process/"
	fileService    = "/filesystem.Filesystem/"
)

var errTooManyRequests = fmt.Errorf("%d streams and requests are open in this sandbox, which is the limit: close some", maxRequests)

// Config is the core that a Front serves.
type Config struct {
	// Runner is that of the default user. A request uses runnerOf and filesOf.
	Runner      *process.Runner
	Processes   *process.Table
	Interpreter *interpreter.Interpreter
	Memory      *memory.Watch
	Metrics     *metrics.Recorder
	// Template may be nil.
	Template *template.Current
	// Notices may be nil.
	Notices Notices
	// SudoUser is the name of the user to whom the class gives sudo, if any.
	SudoUser string
	// E2BWorkdir, unless it is empty, replaces the Runner's working folder for E2B's SDKs. A template's folder wins.
	E2BWorkdir string
	// DefaultTimeout is for foreground commands that set none. They are also killed when Serving ends.
	DefaultTimeout time.Duration
	Serving        context.Context
}

// Notices knows what a result must tell about the sandbox as a whole, such as a full disk.
type Notices interface {
	// AddTo adds that to a notice, which may be empty.
	AddTo(notice string) string
}

func (c Config) addNotices(notice string) string {
	if c.Notices == nil {
		return notice
	}
	return c.Notices.AddTo(notice)
}

// Front serves the routes that Register adds.
type Front struct {
	Config
	bootID                  string
	open, tunnels, commands chan struct{} // have an element for each open request
	polled                  polledWatchers
}

// New returns a Front.
func New(config Config) *Front {
	return &Front{
		Config:   config,
		bootID:   rand.Text(),
		open:     make(chan struct{}, maxRequests),
		tunnels:  make(chan struct{}, maxRequests),
		commands: make(chan struct{}, maxRequests),
	}
}

// handler serves a route of plain HTTP. An error is answered for it.
type handler func(http.ResponseWriter, *http.Request) error

// Register adds the front's routes to a mux.
func (f *Front) Register(mux *http.ServeMux) {
	route := func(pattern string, serve http.HandlerFunc) { mux.Handle(pattern, f.refuseOtherBoots(serve)) }
	route("GET /health", f.health)
	for pattern, serve := range map[string]handler{
		"GET /files": f.download, "POST /files": f.upload,
		"POST /files/with-metadata": f.upload, // where a gateway of 0.6.0 sends an upload with metadata
		"GET /archive":              f.downloadFolder, "POST /archive": f.uploadFolder,
		"POST /execute": f.execute, "GET /contexts": f.listContexts, "POST /contexts": f.createContext,
		"DELETE /contexts/{id}": f.removeContext, "POST /contexts/{id}/restart": f.restartContext,
		"GET /metrics": f.samples, tunnelPattern: tunnel,
	} {
		route(pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := f.admit(w, r, serve); err != nil {
				writeError(w, r, err)
			}
		})
	}
	for procedure, handler := range f.procedures() {
		route("POST "+procedure, func(w http.ResponseWriter, r *http.Request) {
			if err := f.admit(w, r, answeringItself(handler)); err != nil {
				refuseProcedure(w, r, err)
			}
		})
	}
}

// IsDownload reports whether a request is one of those that find and read files, and change nothing.
func IsDownload(r *http.Request) bool {
	switch r.Method + " " + r.URL.Path {
	case "GET /health", "GET /metrics", "GET /files", "GET /archive",
		"POST " + fileService + "Stat", "POST " + fileService + "ListDir", "POST " + fileService + "List":
		return true
	}
	return false
}

// IsRemoval reports whether a request removes a file or a folder.
func IsRemoval(r *http.Request) bool {
	return r.Method == http.MethodPost && (r.URL.Path == fileService+"Remove" || r.URL.Path == fileService+"Delete")
}

// answeringItself adapts a handler that writes its own errors.
func answeringItself(h http.Handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		h.ServeHTTP(w, r)
		return nil
	}
}

func (f *Front) procedures() map[string]http.Handler {
	const processes, files = processService, fileService
	all := map[string]http.Handler{}
	all[runProcedure] = http.HandlerFunc(f.run)
	addStream(all, processes+"Start", f.start, connect.WithInterceptors(explainTooLarge{}))
	addStream(all, processes+"Connect", f.attach)
	addUnary(all, processes+"List", f.listProcesses)
	addUnary(all, processes+"SendInput", f.sendInput)
	addUnary(all, processes+"SendSignal", f.sendSignal)
	addUnary(all, processes+"CloseStdin", f.closeInput)
	addUnary(all, processes+"Update", f.resize)
	all[processes+"StreamInput"] = connect.NewClientStreamHandlerSimple(processes+"StreamInput", f.streamInput, rpcOptions...)
	addUnary(all, files+"Stat", f.stat)
	addUnary(all, files+"MakeDir", f.makeDir)
	addUnary(all, files+"Move", f.move)
	addUnary(all, files+"ListDir", f.listDir)
	addUnary(all, files+"Remove", f.remove)
	addUnary(all, files+"List", f.list)
	addUnary(all, files+"Delete", f.delete)
	addStream(all, files+"WatchDir", f.watch)
	addUnary(all, files+"CreateWatcher", f.createWatcher)
	addUnary(all, files+"GetWatcherEvents", f.watcherEvents)
	addUnary(all, files+"RemoveWatcher", f.removeWatcher)
	return all
}

// admit serves a request as its user, unless there is no such user or too many requests are open.
func (f *Front) admit(w http.ResponseWriter, r *http.Request, serve handler) error {
	who, err := f.callerOf(r)
	if err != nil {
		return err
	}
	open := f.open
	switch r.Pattern {
	case tunnelPattern:
		open = f.tunnels
	case "POST " + runProcedure:
		open = f.commands
	case "POST " + processService + "Start":
		if who.e2b { // its SDKs run foreground commands this way
			open = f.commands
		}
	}
	select {
	case open <- struct{}{}:
		defer func() { <-open }()
		return serve(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, who)))
	default:
		return errTooManyRequests
	}
}

// whileServing returns a context that also ends, with the cause ErrEnding, when the tool server begins to shut down.
func (f *Front) whileServing(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(f.Serving, func() { cancel(ErrEnding) })
	return ctx, func(cause error) {
		stop()
		cancel(cause)
	}
}

var rpcOptions = []connect.HandlerOption{
	connect.WithCodec(processapi.Codec{}), connect.WithReadMaxBytes(maxMessage),
	connect.WithCompressMinBytes(1 << 30), // never: a compressor takes a megabyte of the commands' memory
}

type empty struct{}

func addUnary[In, Out any](to map[string]http.Handler, procedure string, serve func(context.Context, *In) (*Out, error)) {
	handler := connect.NewUnaryHandlerSimple(procedure, func(ctx context.Context, in *In) (*Out, error) {
		out, err := serve(ctx, in)
		return out, unaryError(err)
	}, rpcOptions...)
	to[procedure] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler.ServeHTTP(&errnoWriter{ResponseWriter: w}, r)
	})
}

func addStream[In, Out any](to map[string]http.Handler, procedure string,
	serve func(context.Context, *connect.Request[In], *connect.ServerStream[Out]) error, more ...connect.HandlerOption) {
	to[procedure] = connect.NewServerStreamHandler(procedure, func(ctx context.Context, in *connect.Request[In], out *connect.ServerStream[Out]) error {
		return rpcError(serve(ctx, in, out))
	}, append(more, rpcOptions...)...)
}

// keepAliveInterval returns the longest silence that a caller accepts on a stream.
func keepAliveInterval(header http.Header) time.Duration {
	if seconds, err := strconv.ParseInt(header.Get("Keepalive-Ping-Interval"), 10, 32); err == nil && seconds > 0 {
		return min(maxKeepAlive, time.Duration(seconds)*time.Second)
	}
	return maxKeepAlive
}

// relay sends what next returns, until that or ctx ends. After each silence of the interval that the caller asks for,
// it calls keepAlive.
func relay[T any](ctx context.Context, header http.Header, next func(context.Context) (T, error),
	send func(T) error, keepAlive func() error) error {
	interval := keepAliveInterval(header)
	for ctx.Err() == nil {
		waiting, cancel := context.WithTimeout(ctx, interval)
		item, err := next(waiting)
		cancel()
		switch {
		case err == nil:
			err = send(item)
		case errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil:
			err = keepAlive()
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}
