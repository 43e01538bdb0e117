package core

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
)

// Runtime has the operations on the sandboxes of one AgentRuntime, with the credential of each call's context. It keeps
// the answers that this replica reuses in step with what it changes.
type Runtime struct {
	*Gateway
	// Route has the namespace and the runtime, and what a new sandbox mounts. Find needs a session too.
	Route Route
}

func (a Runtime) routeTo(session, handle string) Route {
	route := a.Route
	route.Session = session
	route.Sandbox, route.Instance = path.Dir(handle), path.Base(handle)
	return route
}

// Acquire waits until a sandbox is Bound. waiting may be nil. Otherwise it hears what the sandbox waits for.
func (a Runtime) Acquire(ctx context.Context, spec v1alpha1.SandboxAcquireSpec,
	waiting func(v1alpha1.SandboxAcquireStatus)) (v1alpha1.SandboxAcquireStatus, error) {
	return a.acquire(ctx, spec, a.Wait, waiting)
}

// KeepWaiting is Acquire for a caller who calls again after NotReady. It waits for this long, or until Drain is called.
// The server keeps the claim's position in the queue in between, so the next call may go to any replica.
func (a Runtime) KeepWaiting(ctx context.Context, spec v1alpha1.SandboxAcquireSpec,
	wait time.Duration) (v1alpha1.SandboxAcquireStatus, error) {
	spec.KeepWaiting = true
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(a.serving, cancel)()
	status, err := a.acquire(ctx, spec, wait, nil)
	if errors.Is(err, context.Canceled) && a.serving.Err() != nil {
		err = Refuse(ReasonNotReady, "the sandbox is not ready yet (this gateway replica is shutting down); call again")
	}
	return status, err
}

func (a Runtime) acquire(ctx context.Context, spec v1alpha1.SandboxAcquireSpec, wait time.Duration,
	waiting func(v1alpha1.SandboxAcquireStatus)) (v1alpha1.SandboxAcquireStatus, error) {
	spec.AgentRuntime = a.Route.Runtime
	c := a.NewCall(a.routeTo(spec.SessionID, spec.Handle))
	c.Waiting = waiting
	got, err := c.acquire(ctx, spec, wait)
	status := got.status
	if err != nil || status.Info == nil {
		return status, err
	}
	grant := callertoken.GrantFor(a.Route.Namespace, a.Route.Runtime, status.Info)
	if a.OwnSeal != nil {
		status.Token = grant.Token(*a.OwnSeal, callertoken.Holder{})
		return status, nil
	}
	// The first request with the token mostly comes here too, and need not ask again.
	a.trust(status.Token, grant.Namespace, grantVerifiedFor)
	ofGrant := WithToken(ctx, status.Token)
	a.answers.keep(ofGrant, answerKeyOf(ofGrant, RouteOfGrant(grant)), got)
	return status, nil
}

// Plan returns the sandbox that an acquire would create, or its refusal. It returns nil if the session has a sandbox,
// or the class does not exist.
func (a Runtime) Plan(ctx context.Context, spec v1alpha1.SandboxAcquireSpec) (*v1alpha1.SandboxPlan, error) {
	spec.AgentRuntime = a.Route.Runtime
	spec.WaitSeconds = new(int32(0))
	var answer *v1alpha1.SandboxAcquire
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxClaims(a.Route.Namespace).Acquire(ctx, v1alpha1.AnyClaim,
			&v1alpha1.SandboxAcquire{Spec: spec}, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err
	})
	if err != nil {
		return nil, err
	}
	return answer.Status.Plan, nil
}

// Search returns one page of sandboxes.
func (a Runtime) Search(ctx context.Context, spec v1alpha1.SandboxSearchSpec) (v1alpha1.SandboxSearchStatus, error) {
	spec.AgentRuntime = a.Route.Runtime
	var answer *v1alpha1.SandboxSearch
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxClaims(a.Route.Namespace).Search(ctx, v1alpha1.AnyClaim,
			&v1alpha1.SandboxSearch{Spec: spec}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return v1alpha1.SandboxSearchStatus{}, err
	}
	return answer.Status, nil
}

// Find returns the sandbox of the route.
func (a Runtime) Find(ctx context.Context) (*v1alpha1.SandboxInfo, error) {
	page, err := a.Search(ctx, v1alpha1.SandboxSearchSpec{SessionID: a.Route.Session, Sandbox: a.Route.Sandbox})
	if err != nil {
		return nil, err
	}
	handle := a.Route.Handle()
	found := slices.DeleteFunc(page.Items, func(info v1alpha1.SandboxInfo) bool {
		return path.Base(info.Handle) != path.Base(handle)
	})
	switch len(found) {
	case 0:
		return nil, Refuse(v1alpha1.StatusReasonSandboxEnded, "session %s has no sandbox %s: create one",
			a.Route.Session, handle)
	case 1:
		return &found[0], nil
	}
	return nil, Refuse(v1alpha1.StatusReasonUnknownSandbox, "session %s has several sandboxes: name one", a.Route.Session)
}

// Touch changes a sandbox's lifetime, suspends it, or gets a link to it. It waits for the snapshot of a suspension.
func (a Runtime) Touch(ctx context.Context, info *v1alpha1.SandboxInfo,
	spec v1alpha1.SandboxTouchSpec) (v1alpha1.SandboxTouchStatus, error) {
	spec.UID = info.ClaimUID
	var answer *v1alpha1.SandboxTouch
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxClaims(a.Route.Namespace).Touch(ctx, info.ClaimName,
			&v1alpha1.SandboxTouch{Spec: spec}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return v1alpha1.SandboxTouchStatus{}, err
	}
	endsSoon := spec.EndAt != nil && spec.EndAt.Sub(a.Clock.Now()) < renewals.MaxReuse
	if spec.Suspend || endsSoon {
		a.answers.flush(ctx, a.routeTo(info.SessionID, info.Handle).sameSession)
	}
	if spec.Suspend && answer.Status.Suspending {
		return answer.Status, a.client().Found(a.Route.Runtime, info).AwaitSuspension(ctx)
	}
	if link := answer.Status.Link; link != nil {
		if a.OwnSeal != nil {
			grant := callertoken.GrantFor(a.Route.Namespace, a.Route.Runtime, info).Link(*spec.Link, a.Clock.Now())
			link.Token = grant.Token(*a.OwnSeal, callertoken.Holder{})
		}
		link.URL = a.Previews.Link(preview.Target{UID: info.ClaimUID, Port: spec.Link.Port}, link.Token)
	}
	return answer.Status, nil
}

// SetHosts replaces a sandbox's list of hosts, and returns once that is in force.
func (a Runtime) SetHosts(ctx context.Context, info *v1alpha1.SandboxInfo, list v1alpha1.AllowedHosts) error {
	body := &v1alpha1.SandboxHosts{Spec: v1alpha1.SandboxHostsSpec{AllowedHosts: list, UID: info.ClaimUID}}
	return a.retry(ctx, func() error {
		_, err := a.API.SandboxClaims(a.Route.Namespace).SetHosts(ctx, info.ClaimName, body, metav1.CreateOptions{})
		return err
	})
}

// End releases a sandbox without grace.
func (a Runtime) End(ctx context.Context, session, handle string) error {
	route := a.routeTo(session, handle)
	// Calls that can cancel the release of the session's other sandboxes must be reported while this one exists.
	resumesSession := func(other Route) bool { return route.sameSession(other) && other.AcquireSpec().ResumeSession }
	a.answers.flush(ctx, resumesSession)
	ended, err := a.release(ctx, route, v1alpha1.SandboxReleaseSpec{Now: true})
	a.answers.abandon(ended)
	a.answers.flush(ctx, route.sameSession)
	return err
}

// TimeAfter returns the time after a duration, rounded up to the whole seconds in which a claim stores it.
func TimeAfter(now time.Time, duration time.Duration) *metav1.Time {
	return &metav1.Time{Time: now.Add(duration + time.Second - 1).Truncate(time.Second)}
}
