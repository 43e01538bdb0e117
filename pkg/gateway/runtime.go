package gateway

import (
	"context"
	"path"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/preview"
)

// runtimeAPI is the native API for the sandboxes of one AgentRuntime, with the credential of each call's context. It keeps the answers that this
// replica reuses in step with what it changes.
type runtimeAPI struct {
	*handler
	// route has the namespace and the runtime, and what a new sandbox mounts.
	route Route
}

func (a runtimeAPI) routeTo(session, handle string) Route {
	route := a.route
	route.Session = session
	route.Sandbox, route.Instance = path.Dir(handle), path.Base(handle)
	return route
}

// Acquire waits until a sandbox is Bound. waiting may be nil. Otherwise it hears what the sandbox waits for.
func (a runtimeAPI) Acquire(ctx context.Context, spec v1alpha1.SandboxAcquireSpec,
	waiting func(v1alpha1.SandboxAcquireStatus)) (v1alpha1.SandboxAcquireStatus, error) {
	spec.AgentRuntime = a.route.Runtime
	c := &call{Gateway: a.Gateway, request: &request{ctx: ctx, route: a.routeTo(spec.SessionID, spec.Handle)}}
	sent := a.Clock.Now()
	sandbox, status, err := c.acquire(ctx, spec, a.Wait, waiting)
	if err != nil || status.Info == nil {
		return status, err
	}
	grant := callertoken.GrantFor(a.route.Namespace, a.route.Runtime, status.Info)
	if a.OwnSeal != nil {
		status.Token = grant.Token(*a.OwnSeal, callertoken.Holder{})
		return status, nil
	}
	// The first request with the token mostly comes here too, and need not ask again.
	a.verifier.trust(status.Token, grant.Namespace, grantVerifiedFor)
	ofGrant := withToken(ctx, status.Token)
	a.answers.keep(ofGrant, answerKeyOf(ofGrant, routeOfGrant(grant)), sandbox, status, sent)
	return status, nil
}

// Search returns one page of sandboxes.
func (a runtimeAPI) Search(ctx context.Context, spec v1alpha1.SandboxSearchSpec) (v1alpha1.SandboxSearchStatus, error) {
	spec.AgentRuntime = a.route.Runtime
	var answer *v1alpha1.SandboxSearch
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxClaims(a.route.Namespace).Search(ctx, v1alpha1.AnyClaim,
			&v1alpha1.SandboxSearch{Spec: spec}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return v1alpha1.SandboxSearchStatus{}, err
	}
	return answer.Status, nil
}

// Touch changes a sandbox's lifetime, suspends it, or gets a link to it.
func (a runtimeAPI) Touch(ctx context.Context, info *v1alpha1.SandboxInfo, spec v1alpha1.SandboxTouchSpec) (v1alpha1.SandboxTouchStatus, error) {
	spec.UID = info.ClaimUID
	var answer *v1alpha1.SandboxTouch
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxClaims(a.route.Namespace).Touch(ctx, info.ClaimName,
			&v1alpha1.SandboxTouch{Spec: spec}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return v1alpha1.SandboxTouchStatus{}, err
	}
	if spec.Suspend {
		a.answers.flush(ctx, a.routeTo(info.SessionID, info.Handle).sameSession)
	}
	if link := answer.Status.Link; link != nil {
		if a.OwnSeal != nil {
			grant := callertoken.GrantFor(a.route.Namespace, a.route.Runtime, info).Link(*spec.Link, a.Clock.Now())
			link.Token = grant.Token(*a.OwnSeal, callertoken.Holder{})
		}
		link.URL = a.Previews.Link(preview.Target{UID: info.ClaimUID, Port: spec.Link.Port}, link.Token)
	}
	return answer.Status, nil
}

// End releases a sandbox without grace.
func (a runtimeAPI) End(ctx context.Context, session, handle string) error {
	route := a.routeTo(session, handle)
	err := a.release(ctx, route, v1alpha1.SandboxReleaseSpec{Now: true})
	a.answers.flush(ctx, route.sameSession) // a call may have got an answer just before the release
	return err
}
