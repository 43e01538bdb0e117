// Package proxy serves sandboxclaims/proxy, which forwards a request to a port of a claim's sandbox.
package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	"github.com/altairalabs/omnia-sandboxes/internal/server/portproxy"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// maxProxied is how many requests a replica forwards at once. Each WebSocket takes one of the 200 connections that kube-apiserver may have to it.
const maxProxied = 128

// REST serves sandboxclaims/{name}/proxy/{port}/{path}, which leads to a port of the claim's sandbox.
type REST struct {
	restutil.Subresource[sandbox.SandboxProxyOptions]
	claims    *sandboxclaim.Store
	pods      sandboxclaim.PodFinder
	open      *fairshare.Limit[string] // by namespace
	closing   <-chan struct{}          // closed when the server ends
	keys      func() keys.Ring
	variables *sandboxclaim.Variables
}

func NewREST(shared sandboxclaim.Shared) *REST {
	return &REST{
		claims: shared.Claims, pods: shared.Pods, open: fairshare.New[string](maxProxied),
		closing: shared.Claims.Waiters.Closing, keys: shared.Keys, variables: shared.Variables,
	}
}

var _ rest.Connecter = &REST{}

func (r *REST) NewConnectOptions() (runtime.Object, bool, string) { return r.New(), true, "path" }

func (*REST) ConnectMethods() []string {
	return []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions}
}

// Connect checks the caller, the claim and the port, and returns the handler that forwards the request.
func (r *REST) Connect(ctx context.Context, name string, options runtime.Object, responder rest.Responder) (http.Handler, error) {
	if err := r.claims.Callers.MayProxy(ctx, name); err != nil {
		return nil, err
	}
	port, path, _ := strings.Cut(strings.TrimPrefix(options.(*sandbox.SandboxProxyOptions).Path, "/"), "/")
	if claim := r.enrolmentNamed(ctx, name); claim != nil {
		return r.connectView(ctx, claim, port, "/"+path, responder)
	}
	claim, owner, err := r.claims.GetForUse(ctx, name, "")
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(r.claims.Callers.CheckSubject(ctx, claim), checkPort(claim, port)); err != nil {
		return nil, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		passive := request.Header.Get(v1alpha1.PassiveHeader) == "true"
		err := sandboxclaim.Usable(claim)
		if !passive {
			_, err = r.claims.Touch(ctx, claim, owner.IdleTimeout(),
				request.Header.Get(v1alpha1.KeepReleaseHeader) == "true")
		}
		if err != nil {
			responder.Error(err)
			return
		}
		lasts := func(ctx context.Context) { r.follow(ctx, claim, owner.IdleTimeout(), passive) }
		if err := r.serve(w, request.WithContext(ctx), claim, port, "/"+path, lasts); err != nil {
			responder.Error(err)
		}
	}), nil
}

// serve forwards a request, and ends it when lasts returns.
func (r *REST) serve(w http.ResponseWriter, request *http.Request, claim *sandbox.SandboxClaim, port, path string, lasts func(context.Context)) error {
	if !r.open.Take(claim.Namespace) {
		return apierrors.NewTooManyRequests(
			"too many requests to the sandboxes of this namespace are open: end some of them", sandboxclaim.RetryAfterSeconds)
	}
	defer r.open.Return(claim.Namespace)
	ctx, end := context.WithCancel(request.Context())
	defer end()
	go func() {
		defer end()
		lasts(ctx)
	}()
	return r.forward(w, request.WithContext(ctx), claim, port, path)
}

// enrolmentNamed reads an enrolment; nil if the claim is none, or cannot be read.
func (r *REST) enrolmentNamed(ctx context.Context, name string) *sandbox.SandboxClaim {
	if !strings.HasPrefix(name, v1alpha1.EnrolmentPrefix+"-") {
		return nil
	}
	claim, err := r.claims.Get(ctx, name)
	if err != nil || claim.Spec.Enrolment == nil {
		return nil
	}
	return claim
}

// connectView leads the person who signs in to the view of the enrolment. Nobody else gets there, whatever their rights are.
func (r *REST) connectView(ctx context.Context, claim *sandbox.SandboxClaim, port, path string, responder rest.Responder) (http.Handler, error) {
	user, err := r.claims.Callers.SignedIn(ctx, "", v1alpha1.EnrolmentSession)
	if err != nil {
		return nil, err
	}
	if !sandboxclaim.IsOf(claim, user) {
		return nil, apierrors.NewForbidden(sandbox.Resource("sandboxclaims"), claim.Name, errors.New(
			"only the person who is signing in can view an enrolment: start your own enrolment"))
	}
	if ready := v1alpha1.ReadyCondition(claim.Status.Conditions); claim.Status.Phase != sandbox.PhaseBound {
		return nil, refusal.New(v1alpha1.StatusReasonNotBound, claim.Name, "enrolment %s has no view now (%s): %s", claim.Name, ready.Reason, ready.Message)
	}
	if err := checkPort(claim, port); err != nil {
		return nil, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		err := r.serve(w, request.WithContext(ctx), claim, port, path, func(ctx context.Context) {
			select {
			case <-r.closing:
			case <-ctx.Done():
			}
		})
		if err != nil {
			responder.Error(err)
		}
	}), nil
}

// checkPort refuses a claim that is not Bound, and a port that its class does not have.
func checkPort(claim *sandbox.SandboxClaim, port string) error {
	if err := sandboxclaim.CheckBound(claim); err != nil {
		return err
	}
	if claim.Status.Addresses[port] == "" {
		return refusal.New(v1alpha1.StatusReasonUnknownPort, claim.Name, "class %s has the ports %s: put one of these names after proxy/ in the URL",
			claim.Spec.ClassRef.Name, strings.Join(slices.Sorted(maps.Keys(claim.Status.Addresses)), ", "))
	}
	return nil
}

// follow returns when the request or the server ends, the claim has gone, the caller may no longer use it, or that could
// not be checked for too long. Until then it touches the claim, unless the request is passive.
func (r *REST) follow(ctx context.Context, claim *sandbox.SandboxClaim, idleTimeout time.Duration, passive bool) {
	for verified := r.claims.Clock.Now(); r.claims.Clock.Since(verified) < renewals.OutageGrace; {
		select {
		case <-r.claims.Clock.After(sandboxclaim.TouchInterval(idleTimeout)):
		case <-r.closing:
			return
		case <-ctx.Done():
			return
		}
		current, owner, err := r.claims.GetForUse(ctx, claim.Name, claim.UID)
		if err == nil {
			err = cmp.Or(r.claims.Callers.MayProxy(ctx, claim.Name), sandboxclaim.Usable(current))
		}
		if err == nil && !passive {
			// Keep the release, or a sandbox could outlive it by an answer that never ends.
			_, err = r.claims.Touch(ctx, current, owner.IdleTimeout(), true)
		}
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
			return
		}
		if err == nil {
			verified = r.claims.Clock.Now()
		}
	}
}

func (r *REST) forward(w http.ResponseWriter, request *http.Request, claim *sandbox.SandboxClaim, port, path string) error {
	if err := r.variables.Deliver(request.Context(), claim); err != nil {
		return err
	}
	s, addresses, err := sandboxclaim.PodAddresses(request.Context(), r.pods, claim)
	if err != nil {
		return err
	}
	if s.Spec.Enrolment != nil {
		err = portproxy.ForwardToView(w, request, addresses[port], path, keys.OnlyItself(r.keys().Oldest().ViewCertificate(string(s.UID))))
	} else {
		request = request.WithContext(poduse.WithID(request.Context(), reuse.ID(s.Status.Use, r.keys)))
		err = portproxy.Forward(w, request, addresses[port], path)
	}
	if errors.Is(err, poduse.ErrRefused) {
		return sandboxclaim.PodNotReady(claim)
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
		err = fmt.Errorf("%w; check that a program listens there on all addresses: the readiness probe only tries %s", err, sandboxpod.DescribeProbe(&s.Spec.Class))
	}
	if err != nil {
		return refusal.New(v1alpha1.StatusReasonPortUnreachable, claim.Name, "port %s of claim %s: %v", port, claim.Name, err)
	}
	return nil
}
