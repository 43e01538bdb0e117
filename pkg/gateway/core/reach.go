package core

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/singleflight"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

const (
	// dialTimeout is short, because a connection that was begun before the network plugin knew the sandbox may never
	// come about. The call tries again.
	dialTimeout = 1500 * time.Millisecond
	// IdleTimeout is how long a connection or a session with a sandbox is kept without a call.
	IdleTimeout = 30 * time.Minute
)

// Directly is the Reach of a gateway in the cluster. Every sandbox lets the gateway in, so it asks for the pod's address at each connection: a
// tenant could point a Service at another tenant's sandbox, and an address that was kept may be that sandbox's by now.
func Directly(dialer sandboxclient.Dialer) func(*sandboxclient.Sandbox, string) http.RoundTripper {
	return func(sandbox *sandboxclient.Sandbox, port string) http.RoundTripper {
		return toPod(dialer, func(ctx context.Context) (endpoint, error) {
			if known := knownEndpoint(ctx, port); known.address != "" {
				return known, nil
			}
			status, err := findPod(ctx, sandbox)
			if err == nil && !status.LastDisruption.Same(sandbox.LastDisruption) { // the call acquires again, and learns of it
				err = errors.New("the sandbox was disrupted since it was acquired")
			}
			return endpoint{status.PodAddresses[port], status.UseID}, err
		})
	}
}

// toPod returns a transport that calls find for the address of each connection. Those that one caller opens at the same
// time share one call.
func toPod(dialer sandboxclient.Dialer, find func(context.Context) (endpoint, error)) http.RoundTripper {
	var lookups singleflight.Group
	dial := poduse.Presenting(func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		return dialer.DialContext(ctx, network, address)
	})
	return headerlimit.NewTransport(&http.Transport{
		DisableCompression: true, MaxResponseHeaderBytes: 16 << 10, IdleConnTimeout: IdleTimeout,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			found, err, _ := lookups.Do(tokenOf(ctx), func() (any, error) { return find(ctx) })
			if err != nil {
				return nil, err
			}
			to := found.(endpoint)
			return dial(poduse.WithID(ctx, to.useID), network, to.address)
		},
	})
}

// findPod does not count as use, because a sandbox can cause a new connection by closing one.
//
// It keeps nothing of ctx but the caller's token. The trace of the call would take the connection to the API server for one to the
// sandbox, and a call that was never sent would count as interrupted.
func findPod(ctx context.Context, sandbox *sandboxclient.Sandbox) (v1alpha1.SandboxTouchStatus, error) {
	untraced, cancel := context.WithTimeout(detached(ctx), renewTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	return sandbox.Peek(untraced, true)
}

// ByProxy is the Reach of a gateway outside of the cluster: the subresource proxy, with the rights of this config.
func ByProxy(config *rest.Config) (func(*sandboxclient.Sandbox, string) http.RoundTripper, error) {
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	overHTTP1 := rest.CopyConfig(config) // HTTP/2 has no upgrades
	overHTTP1.NextProtos = []string{"http/1.1"}
	plain, ofPlain := rest.TransportFor(config)
	upgrading, ofUpgrading := rest.TransportFor(overHTTP1)
	if err := errors.Join(ofPlain, ofUpgrading); err != nil {
		return nil, err
	}
	return func(sandbox *sandboxclient.Sandbox, port string) http.RoundTripper {
		proxy := path.Join("/", server.Path, "apis", v1alpha1.SchemeGroupVersion.String(), "namespaces", sandbox.Namespace, "sandboxclaims", sandbox.Name, "proxy", port)
		return promhttp.RoundTripperFunc(func(r *http.Request) (*http.Response, error) {
			if strings.Contains(r.URL.Path, "..") { // A server of the SSE transport names a path, and must not lead a person's rights elsewhere.
				return nil, fmt.Errorf("the path %.100q leads out of the sandbox", r.URL.Path)
			}
			r = r.Clone(r.Context())
			r.Header.Set(v1alpha1.PassiveHeader, "true") // only a call's own acquire and touches count as use
			r.Host, r.URL = "", &url.URL{Scheme: server.Scheme, Host: server.Host, Path: proxy + "/" + strings.TrimPrefix(r.URL.Path, "/"), RawQuery: r.URL.RawQuery}
			transport := plain
			if r.Header.Get("Upgrade") != "" {
				transport = upgrading
			}
			answer, err := transport.RoundTrip(r)
			if err != nil || answer.StatusCode < http.StatusBadRequest || answer.Header.Get("Content-Security-Policy") == "sandbox" {
				return answer, err
			}
			return nil, refusedByProxy(answer)
		})
	}, nil
}

// refusedByProxy reads an answer that is the API server's, and not the sandbox's.
func refusedByProxy(answer *http.Response) error {
	defer func() { _ = answer.Body.Close() }()
	status := metav1.Status{Reason: metav1.StatusReasonForbidden, Message: answer.Status}
	_ = json.NewDecoder(io.LimitReader(answer.Body, 64<<10)).Decode(&status) // The code says enough.
	switch code := answer.StatusCode; {
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		return Refuse(status.Reason, "%s", status.Message)
	case code < http.StatusInternalServerError:
		return NotSentError{Err: errors.New(status.Message)}
	default:
		return &net.OpError{Op: "proxy", Err: errors.New(status.Message)}
	}
}
