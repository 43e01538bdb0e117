package egress

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const (
	// shutdownDelay lets the nodes hear that a replica ends, before it refuses connections.
	shutdownDelay = 3 * time.Second
	// shutdownTimeout is how long the requests in flight may take then. The pod has 30 seconds.
	shutdownTimeout = 25 * time.Second
)

// Options are the flags of sandbox-egress.
type Options struct {
	Server                string // host:port of the pod endpoint
	Identity, Credentials string // folders
	Ranges                rules.Ranges
	Listeners             []rules.Listener
}

// Run serves until ctx ends. It does not listen before the server has told it its rules.
func (o *Options) Run(ctx context.Context, log *slog.Logger) error {
	server, err := NewServer(o.Server, os.DirFS(o.Identity), log)
	if err != nil {
		return err
	}
	authority, err := server.Authority(ctx)
	if err != nil {
		return err
	}
	p := New(Config{Authority: authority, Credentials: os.DirFS(o.Credentials), Listeners: o.Listeners, Audit: log})
	p.Dial, p.Lookup = p.within(o.Ranges)
	p.DialPublic, p.LookupPublic = p.within(o.Ranges.OnlyPublic())
	p.DialTCP, p.LookupTCP = p.within(o.Ranges.ForTCP())
	if err := server.Poll(ctx, p); err != nil {
		return err
	}
	serving, stop := context.WithCancel(context.WithoutCancel(ctx)) // what is revoked while the proxy ends must end too
	defer stop()
	go server.Follow(serving, p)

	ports := map[int]func(net.Listener) error{
		rules.ProxyPort: p.Serve, rules.CanaryPort: canary.Serve, rules.ConfirmPort: p.serveConfirmations,
	}
	for _, further := range o.Listeners {
		ports[further.Port] = func(listener net.Listener) error { return p.serveFor(listener, further.Target) }
	}
	failed := make(chan error, len(ports))
	for port, serve := range ports {
		listener, err := net.Listen("tcp", ":"+strconv.Itoa(port))
		if err != nil {
			return err
		}
		context.AfterFunc(serving, func() { _ = listener.Close() })
		go func() { failed <- serve(listener) }()
	}
	select {
	case err := <-failed:
		return fmt.Errorf("accepting connections: %w", err)
	case <-ctx.Done():
	}
	time.Sleep(shutdownDelay)
	ending, cancel := context.WithTimeout(serving, shutdownTimeout)
	defer cancel()
	return p.Shutdown(ending)
}

// within returns the functions that keep to these ranges, and out of the cluster as the latest rules describe it.
func (p *Proxy) within(ranges rules.Ranges) (DialFunc, LookupFunc) {
	// A cluster may have thousands of addresses, so the check is built only once for each set of rules.
	type built struct {
		set     *rules.Set
		control func(network, address string, conn syscall.RawConn) error
	}
	var latest atomic.Pointer[built]
	check := func(network, address string, conn syscall.RawConn) error {
		set, current := p.rules.get(), latest.Load()
		if current == nil || current.set != set {
			current = &built{set, ranges.Without(set.Cluster).Control()}
			latest.Store(current)
		}
		return current.control(network, address, conn)
	}
	return (&net.Dialer{Control: check}).DialContext, lookUpWith(check)
}
