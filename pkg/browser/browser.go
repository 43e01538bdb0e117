// Package browser drives Chromium in a sandbox. In an enrolment it shows the browser to a person, and stores the session that they sign in to (enrol.go,
// view.go). Otherwise it starts with such a session, and gives an agent tools (tools.go).
//
// It refuses to give anybody a cookie, an address bar for files, or a way to run a script. It logs nothing that is typed or shown, and imports nothing of
// Kubernetes.
package browser

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
)

// shutdownTimeout is how long the last answers may take to be sent.
const shutdownTimeout = 2 * time.Second

// Options are the flags. Those of an enrolment are set by the enrolment.args of its class.
type Options struct {
	Chromium, Addr, Connection string

	StateFile, SignedOutPrefixes string

	Interactive                                                bool
	ViewAddr, StartURL, StateDomains, StateEndpoint, TokenFile string
	MaxDuration                                                time.Duration
}

// AddFlags declares the flags.
func (o *Options) AddFlags(flags *flag.FlagSet) {
	flags.StringVar(&o.Chromium, "chromium", "/usr/lib/chromium/chromium-headless-shell", "path to the browser's executable")
	flags.StringVar(&o.Addr, "addr", ":8080", "address to serve /healthz on, and /mcp unless -interactive is set")
	flags.StringVar(&o.Connection, "connection", "", "name of the Connection, for messages")
	flags.StringVar(&o.StateFile, "state-file", "", "file with the session to start with; if empty, the browser starts signed out")
	flags.StringVar(&o.SignedOutPrefixes, "signed-out-prefixes", "", "comma-separated URL prefixes that indicate that the session has ended")
	flags.BoolVar(&o.Interactive, "interactive", false, "run an enrolment: show the browser to a person, and store their session")
	flags.StringVar(&o.ViewAddr, "view-addr", ":8081", "address to serve an enrolment's view on")
	flags.StringVar(&o.StartURL, "start-url", "", "page at which an enrolment begins")
	flags.StringVar(&o.StateDomains, "state-domains", "", "domains whose cookies and local storage an enrolment stores, separated by commas")
	flags.StringVar(&o.StateEndpoint, "state-endpoint", "", "URL at which an enrolment stores its session")
	flags.StringVar(&o.TokenFile, "state-token-file", "", "file with the token for -state-endpoint; it is deleted once it is read")
	flags.DurationVar(&o.MaxDuration, "max-duration", 15*time.Minute, "how long an enrolment may take")
}

// Run runs the browser until ctx ends, or until an enrolment has stored its session.
func (o *Options) Run(ctx context.Context) error {
	if err := hideMemory(); err != nil {
		return fmt.Errorf("hiding this process from the browser: %w", err)
	}
	if !o.Interactive {
		return o.serveTools(ctx)
	}
	if o.StartURL == "" || o.StateDomains == "" || o.StateEndpoint == "" || o.TokenFile == "" {
		return errors.New("-interactive needs -start-url, -state-domains, -state-endpoint and -state-token-file: add them to the class's enrolment.args")
	}
	return o.enrol(ctx)
}

// list splits a flag's value.
func list(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
}

// serve serves until ctx ends.
func serve(ctx context.Context, listener net.Listener, handler http.Handler) error {
	quiet := slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // the kubelet's probe fails a handshake each second
	return httpx.ServeGracefully(ctx, &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second, ErrorLog: quiet}, listener, shutdownTimeout)
}

func healthy() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	return mux
}
