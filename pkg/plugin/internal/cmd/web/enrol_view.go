package web

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
)

// viewCalls are the paths below the view that are passed on. A browser that was taken over could have its page ask for
// others, with the person's rights.
var viewCalls = regexp.MustCompile(`^[\w-]*(/[\w-]+)*(\.\w+)?$`)

// viewHeaders are the headers that are passed on: no others could say who calls.
var viewHeaders = []string{"Content-Type", "Connection", "Upgrade", "Sec-Websocket-Key", "Sec-Websocket-Version"}

// showView serves the view at a path that other users of this machine, and other sites, cannot guess.
func (o *enrolOptions) showView(status v1alpha1.SandboxEnrolStatus, listener net.Listener) (stop func(), err error) {
	server, _, urlErr := rest.DefaultServerUrlFor(o.cluster.Config)
	transport, transportErr := rest.TransportFor(o.cluster.Config)
	if err := errors.Join(urlErr, transportErr); err != nil {
		return nil, err
	}
	secret := "/" + rand.Text() + "/"
	rewrite := func(r *httputil.ProxyRequest) {
		to := *server
		to.Path = strings.TrimSuffix(to.Path, "/") + status.ViewPath + strings.TrimPrefix(r.In.URL.Path, secret)
		r.Out.URL, r.Out.Host, r.Out.Header = &to, "", http.Header{}
		for _, name := range viewHeaders {
			if value := r.In.Header.Get(name); value != "" {
				r.Out.Header.Set(name, value)
			}
		}
	}
	proxy := &httputil.ReverseProxy{
		Transport:     transport,
		FlushInterval: -1,
		ErrorLog:      slog.NewLogLogger(slog.DiscardHandler, 0),
		Rewrite:       rewrite,
	}
	// The browser is given another path, which leads to the view only once: other users can read its arguments.
	once, used := "/"+rand.Text(), atomic.Bool{}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch call, known := strings.CutPrefix(r.URL.Path, secret); {
		case known && viewCalls.MatchString(call):
			proxy.ServeHTTP(w, r)
		case r.URL.Path != once:
			http.Error(w, "open the address that kubectl sandbox enrol has printed", http.StatusNotFound)
		case used.CompareAndSwap(false, true):
			http.Redirect(w, r, secret, http.StatusSeeOther)
		default:
			http.Error(w, "this link was already opened: if that was not you, press Ctrl-C in the terminal, "+
				"and enrol again with --open=false", http.StatusGone)
		}
	})
	web := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: handler}
	ctx, stop := context.WithCancel(context.Background())
	go func() { _ = httpx.ServeGracefully(ctx, web, listener, time.Second) }() // the person sees if it fails
	address := "http://" + listener.Addr().String()
	if !listener.Addr().(*net.TCPAddr).IP.IsLoopback() {
		fmt.Fprintln(o.ErrOut,
			"Warning: other machines can reach this address, and what you type is sent there without TLS.")
	}
	fmt.Fprintf(o.Out, "Sign in on this page by %s, and press Done. Ctrl-C cancels.\n\n  %s\n\n",
		status.ExpiresAt.Local().Format("15:04"), address+secret)
	if o.open {
		go func() { _ = o.execute(opener(address + once)) }() // without a desktop, the person has the address
	}
	return stop, nil
}
