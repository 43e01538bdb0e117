package snapshotstore

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/errgroup"
	authenticationclient "k8s.io/client-go/kubernetes/typed/authentication/v1"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const (
	// drainTimeout is how long running orders may go on when the store is stopped.
	drainTimeout = 20 * time.Second
	// reviewAge is how long the review of a token is remembered.
	reviewAge      = 10 * time.Second
	maxConnections = 1024
)

// Run serves until ctx ends.
func (o *Options) Run(ctx context.Context) error {
	if err := o.Validate(); err != nil {
		return err
	}
	orders, err := net.Listen("tcp", o.Addr)
	if err != nil {
		return fmt.Errorf("listening on --addr: %w", err)
	}
	defer func() { _ = orders.Close() }()
	status, err := net.Listen("tcp", o.StatusAddr)
	if err != nil {
		return fmt.Errorf("listening on --status-addr: %w", err)
	}
	defer func() { _ = status.Close() }()
	return o.Serve(ctx, orders, status)
}

// Serve is Run for valid options, with listeners in place of their two addresses.
func (o *Options) Serve(ctx context.Context, orders, status net.Listener) error {
	s, err := o.newStore()
	if err != nil {
		return err
	}
	klog.FromContext(ctx).Info("Serving", "address", orders.Addr().String(), "version", version.Version)
	running, ctx := errgroup.WithContext(ctx)
	if s.monitor != nil {
		running.Go(func() error {
			s.monitor.run(ctx)
			return nil
		})
	}
	running.Go(func() error { return serve(ctx, orders, s.handler()) })
	running.Go(func() error { return serve(ctx, status, s.statusHandler()) })
	err = running.Wait()
	s.writers.wait() // a take that was cut off is still removing its bytes
	return err
}

func (o *Options) newStore() (*store, error) {
	config, err := clientcmd.BuildConfigFromFlags("", o.Kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("finding the cluster: %w: outside of a pod, give --kubeconfig", err)
	}
	config.QPS = -1 // or the reviews of other tokens could hold up that of the server's
	host, err := authenticationclient.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	archives, err := o.newStorage()
	if err != nil {
		return nil, err
	}
	s := &store{
		storage:   archives,
		tokens:    callertoken.NewAudienceReviewer(host.TokenReviews(), snapshotapi.Audience, reviewAge),
		server:    o.serverUser(),
		clock:     o.Clock,
		transfers: fairshare.New[string](o.MaxTransfers),
		writers:   newWriters(),
		metrics:   newMetrics(),
	}
	if b, ok := archives.(*bucket); ok {
		s.monitor = newBucketMonitor(b, o.Clock)
		s.metrics.registry.MustRegister(s.monitor.writable)
	}
	return s, nil
}

func (s *store) statusHandler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(s.metrics.registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4}))
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if s.monitor != nil && !s.monitor.ready.Load() {
			http.Error(w, "the bucket cannot be used yet: see the log", http.StatusServiceUnavailable)
		}
	})
	if s.monitor != nil {
		mux.Handle("GET "+snapshotapi.BucketPath, s.monitor)
	}
	return mux
}

func serve(ctx context.Context, listener net.Listener, handler http.Handler) error {
	web := &http.Server{
		Handler:        handler,
		BaseContext:    func(net.Listener) context.Context { return context.WithoutCancel(ctx) },
		MaxHeaderBytes: 32 << 10,
		ReadTimeout:    30 * time.Second,
		IdleTimeout:    time.Minute,
	}
	limited := fairshare.Listener(listener, maxConnections, func(string) bool { return true })
	return httpx.ServeGracefully(ctx, web, limited, drainTimeout)
}
