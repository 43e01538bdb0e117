// Package server runs the gateway in a cluster, where a caller is whom a TokenReview confirms. It refuses to acquire in its own name.
package server

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	authenticationclient "k8s.io/client-go/kubernetes/typed/authentication/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/certwatcher"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/flagerrors"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

const (
	// drainTimeout is how long running calls may go on when the gateway ends.
	drainTimeout = 30 * time.Second
	// closeNotice is the first part of that time. It is above the two seconds for which our packages keep an idle
	// connection.
	closeNotice = 2500 * time.Millisecond
	// idleTimeout is above the 600 seconds for which Google's load balancers keep a connection. If the gateway closed
	// one first, a request that was just sent on it would fail.
	idleTimeout = 11 * time.Minute
	// probeInterval is how often the Kubernetes API is asked whether it answers.
	probeInterval = 5 * time.Second
	// reviewAge is how long the review of a token is remembered. The server reviews it too, so this does not add to the time that a revocation takes.
	reviewAge = 10 * time.Second
	// connectionsPerCall is how many connections may be open for each of --max-calls. Most are idle.
	connectionsPerCall = 8
)

// Options are the flags of sandbox-gateway.
type Options struct {
	Addr, StatusAddr, Kubeconfig, CertFile, KeyFile string
	Wait                                            time.Duration
	MaxCalls                                        int
	Previews                                        preview.Domain
	LogCalls                                        bool
}

// AddFlags also sets the defaults.
func (o *Options) AddFlags(flags *flag.FlagSet) {
	flags.StringVar(&o.Addr, "addr", ":8080", "address to serve clients and previews on")
	flags.StringVar(&o.StatusAddr, "status-addr", ":8081", "address to serve /healthz, /readyz and /metrics on")
	flags.StringVar(&o.Kubeconfig, "kubeconfig", "", "path to a kubeconfig file; by default the pod's own ServiceAccount is used")
	flags.StringVar(&o.CertFile, "tls-cert-file", "", "TLS certificate file for --addr; reloaded when it changes")
	flags.StringVar(&o.KeyFile, "tls-key-file", "", "private key file for --tls-cert-file")
	o.Wait = gateway.DefaultWait
	flags.Var((*flagerrors.Duration)(&o.Wait), "wait", "the `duration` for which a call waits for its sandbox")
	flags.IntVar(&o.MaxCalls, "max-calls", gateway.DefaultMaxCalls,
		"maximum number of calls in flight, and of open streams; the callers of one namespace get at most half")
	flags.Var(&o.Previews, "preview-domain",
		"the `domain` under which previews are served; prefix it with http:// if browsers reach it without TLS; by default previews are off")
	flags.BoolVar(&o.LogCalls, "log-calls", false,
		"write a line of JSON to standard output for each command, code and file operation; command lines can contain secrets")
}

func (o *Options) validate() error {
	switch {
	case o.Wait < time.Second:
		return errors.New("--wait must be at least 1s")
	case o.MaxCalls < 1:
		return errors.New("--max-calls must be at least 1")
	case (o.CertFile == "") != (o.KeyFile == ""):
		return errors.New("give both --tls-cert-file and --tls-key-file, or neither")
	}
	return nil
}

// Run serves until ctx ends.
func (o *Options) Run(ctx context.Context) error {
	if err := o.validate(); err != nil {
		return err
	}
	config, err := clientcmd.BuildConfigFromFlags("", o.Kubeconfig)
	if err != nil {
		return fmt.Errorf("finding the cluster: %w: outside of a pod, give --kubeconfig", err)
	}
	config.QPS = -1 // One limit for all would let a caller hold up the others.
	host, err := authenticationclient.NewForConfig(config)
	if err != nil {
		return err
	}
	config.Wrap(gateway.ForCallers)
	api, err := sandboxv1alpha1.NewForConfig(config)
	if err != nil {
		return err
	}
	dialer := sandboxDialer(silenceLimit)
	settings := core.Config{
		API: api, Reach: core.Directly(dialer), Dialer: dialer,
		Wait: o.Wait, Clock: clock.RealClock{}, Previews: o.Previews,
	}
	if o.LogCalls {
		settings.CallLog = os.Stdout
	}
	g := gateway.New(settings)
	defer g.Close()

	running, ctx := errgroup.WithContext(ctx)
	// Until closeNotice has passed, a caller who is sent away may come back to this replica.
	defer context.AfterFunc(ctx, func() { time.AfterFunc(closeNotice, g.Drain) })()
	var secure *tls.Config
	if o.CertFile != "" {
		ctrllog.SetLogger(klog.FromContext(ctx))
		files, err := certwatcher.New(o.CertFile, o.KeyFile)
		if err != nil {
			return fmt.Errorf("reading --tls-cert-file and --tls-key-file: %w", err)
		}
		secure = &tls.Config{GetCertificate: files.GetCertificate}
		running.Go(func() error { return files.Start(ctx) })
	}
	running.Go(func() error {
		return o.serve(ctx, o.Addr, secure, g.Handler(reviewed(callertoken.NewReviewer(host.TokenReviews(), reviewAge)), o.MaxCalls))
	})
	running.Go(func() error { return o.serve(ctx, o.StatusAddr, nil, status(ctx, host.RESTClient())) })
	return running.Wait()
}

// reviewed takes the ServiceAccounts of a namespace for one caller, because a tenant can make any number of them.
func reviewed(tokens authenticator.Token) core.Authenticate {
	invalid := apierrors.NewUnauthorized("the token is missing, has expired, or is not for the audience sandbox-gateway: " +
		"mount a projected ServiceAccount token, or run kubectl create token NAME --audience=sandbox-gateway")
	return func(ctx context.Context, token string) (string, error) {
		if token == "" {
			return "", invalid
		}
		caller, ok, err := tokens.AuthenticateToken(ctx, token)
		switch {
		case err != nil:
			return "", errors.New(err.Error()) // Its status is about the gateway, and not about the caller.
		case !ok:
			return "", invalid
		}
		if namespace, _, err := serviceaccount.SplitUsername(caller.User.GetName()); err == nil {
			return serviceaccount.MakeNamespaceGroupName(namespace), nil
		}
		return caller.User.GetName(), nil
	}
}

// status is ready while the Kubernetes API answers. Anybody may ask, so it tells what it found last.
func status(ctx context.Context, host rest.Interface) http.Handler {
	var ready atomic.Bool
	go wait.UntilWithContext(ctx, func(ctx context.Context) {
		err := host.Get().AbsPath("/version").Timeout(probeInterval).Do(ctx).Error()
		if ready.Store(err == nil); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "The Kubernetes API does not answer; check that the NetworkPolicy sandbox-gateway allows its port")
		}
	}, probeInterval)
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(append(gateway.Metrics(), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))...)
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{MaxRequestsInFlight: 4}))
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if !ready.Load() {
			http.Error(w, "the Kubernetes API is not responding", http.StatusServiceUnavailable)
		}
	})
	return mux
}

// serve serves until ctx ends, and then lets running requests end. secure may be nil.
func (o *Options) serve(ctx context.Context, addr string, secure *tls.Config, handler http.Handler) error {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	listener = fairshare.Listener(listener, connectionsPerCall*o.MaxCalls, func(string) bool { return true })
	if secure != nil {
		listener = tls.NewListener(listener, secure)
	}
	klog.FromContext(ctx).Info("Serving", "address", listener.Addr().String(), "tls", secure != nil, "version", version.Version)
	return serveAndDrain(ctx, handler, listener)
}

// serveAndDrain goes on serving for closeNotice after ctx has ended, and has clients close their connections. A
// shutdown closes idle ones, and a client that has just sent a command on one could not know whether it has run.
func serveAndDrain(ctx context.Context, handler http.Handler, listener net.Listener) error {
	serving, shutDown := context.WithCancel(context.WithoutCancel(ctx))
	defer shutDown()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(closeNotice, shutDown) })()
	web := newWebServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ctx.Err() != nil && r.Header.Get("Upgrade") == "" {
			w.Header().Set("Connection", "close")
		}
		handler.ServeHTTP(w, r)
	}))
	return httpx.ServeGracefully(serving, web, listener, drainTimeout-closeNotice)
}

func newWebServer(handler http.Handler) *http.Server {
	return &http.Server{
		Handler: handler, MaxHeaderBytes: 32 << 10,
		ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute, IdleTimeout: idleTimeout,
	}
}
