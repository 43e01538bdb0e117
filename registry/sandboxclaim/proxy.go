package sandboxclaim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/fairshare"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/portproxy"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
)

const (
	// maxProxied is how many requests a replica forwards at once. Each WebSocket takes one of the 200 connections that kube-apiserver may have to it.
	maxProxied = 128
	// proxyTouchInterval is how often an open request touches its claim, unless the runtime's idle timeout is short.
	proxyTouchInterval = 30 * time.Second
)

// ProxyREST serves sandboxclaims/{name}/proxy/{port}/{path}, which leads to a port of the claim's sandbox.
type ProxyREST struct {
	claims  *claims
	callers *callers
	pods    PodFinder
	open    *fairshare.Limit[string] // by namespace
	closing <-chan struct{}          // closed when the server ends
}

// PodFinder reads a Sandbox of the namespace of ctx, and the pod that its status names.
type PodFinder func(ctx context.Context, sandbox string) (*v1alpha1.Sandbox, *corev1.Pod, error)

var _ rest.Connecter = &ProxyREST{}

func (*ProxyREST) New() runtime.Object { return &sandbox.SandboxProxyOptions{} }

func (*ProxyREST) Destroy() {} // the main resource destroys the store

func (r *ProxyREST) NewConnectOptions() (runtime.Object, bool, string) { return r.New(), true, "path" }

func (*ProxyREST) ConnectMethods() []string {
	return []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions}
}

// Connect checks the caller, the claim and the port, and returns the handler that forwards the request.
func (r *ProxyREST) Connect(ctx context.Context, name string, options runtime.Object, responder rest.Responder) (http.Handler, error) {
	if err := r.callers.mayProxy(ctx, name); err != nil {
		return nil, err
	}
	claim, owner, err := claimToUse(ctx, r.claims, r.callers, name, "")
	if err != nil {
		return nil, err
	}
	port, path, _ := strings.Cut(strings.TrimPrefix(options.(*sandbox.SandboxProxyOptions).Path, "/"), "/")
	if err := checkPort(claim, port); err != nil {
		return nil, err
	}
	if _, err := r.claims.use(ctx, claim, owner.IdleTimeout()); err != nil {
		return nil, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if !r.open.Take(claim.Namespace) {
			responder.Error(apierrors.NewTooManyRequests("too many requests to the sandboxes of this namespace are open: end some of them", retryAfterSeconds))
			return
		}
		defer r.open.Return(claim.Namespace)
		ctx, end := context.WithCancel(ctx)
		defer end()
		go func() {
			defer end()
			r.keepInUse(ctx, claim, owner.IdleTimeout())
		}()
		if err := r.forward(w, request.WithContext(ctx), claim, port, "/"+path); err != nil {
			responder.Error(err)
		}
	}), nil
}

// checkPort refuses a claim that is not Bound, and a port that its class does not have.
func checkPort(claim *sandbox.SandboxClaim, port string) error {
	switch ready := v1alpha1.ReadyCondition(claim.Status.Conditions); {
	case claim.Status.Phase == "":
		return refusal.New(v1alpha1.StatusReasonNotBound, claim.Name, "claim %s has no sandbox yet; acquire it and wait", claim.Name)
	case claim.Status.Phase != sandbox.PhaseBound:
		return refusal.New(v1alpha1.StatusReasonNotBound, claim.Name, "claim %s is %s (%s): %s; acquire it and wait",
			claim.Name, claim.Status.Phase, ready.Reason, ready.Message)
	case claim.Status.Addresses[port] == "":
		return refusal.New(v1alpha1.StatusReasonUnknownPort, claim.Name, "class %s has the ports %s: put one of these names after proxy/ in the URL",
			claim.Spec.ClassRef.Name, strings.Join(slices.Sorted(maps.Keys(claim.Status.Addresses)), ", "))
	}
	return nil
}

// keepInUse touches the claim until the request or the server ends, the claim has gone, or the caller may no longer use it.
func (r *ProxyREST) keepInUse(ctx context.Context, claim *sandbox.SandboxClaim, idleTimeout time.Duration) {
	for {
		select {
		case <-r.claims.clock.After(max(min(proxyTouchInterval, idleTimeout/4), time.Second)):
		case <-r.closing:
			return
		case <-ctx.Done():
			return
		}
		current, owner, err := claimToUse(ctx, r.claims, r.callers, claim.Name, claim.UID)
		if err == nil {
			err = r.callers.mayProxy(ctx, claim.Name)
		}
		if err == nil && current.Status.ReleaseAt == nil { // or a sandbox could outlive its release by an answer that never ends
			_, err = r.claims.use(ctx, current, owner.IdleTimeout())
		}
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
			return
		}
	}
}

// forward sends the request to the pod's own IP, and not to the claim's address. Every sandbox lets this server in, so whoever may write EndpointSlices
// could otherwise lead it to the sandbox of another namespace.
func (r *ProxyREST) forward(w http.ResponseWriter, request *http.Request, claim *sandbox.SandboxClaim, port, path string) error {
	s, pod, err := r.pods(request.Context(), claim.Status.SandboxName)
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("finding the pod of claim %s: %w", claim.Name, err)
	}
	if err != nil || !s.IsFor(versionedClaim(claim)) || !hostobjects.Serves(s, pod) {
		return refusal.New(v1alpha1.StatusReasonNotBound, claim.Name, "the pod of claim %s is no longer ready; acquire it and wait", claim.Name)
	}
	err = portproxy.Forward(w, request, hostobjects.Addresses(s, pod.Status.PodIP)[port], path)
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
		err = fmt.Errorf("%w; check that a program listens there on all addresses: the readiness probe only tries %s", err, hostobjects.DescribeProbe(&s.Spec.Class))
	}
	if err != nil {
		return refusal.New(v1alpha1.StatusReasonPortUnreachable, claim.Name, "port %s of claim %s: %v", port, claim.Name, err)
	}
	return nil
}
