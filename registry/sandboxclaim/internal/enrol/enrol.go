// Package enrol serves sandboxclaims/enrol, which starts the sandbox in which a person signs in to a site.
package enrol

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// REST serves sandboxclaims/{name}/enrol: it starts a browser in which the caller signs in to a Connection, and waits until that can be seen.
type REST struct {
	restutil.Subresource[sandbox.SandboxEnrol]
	claims       *sandboxclaim.Store
	classes      sandboxclaim.ClassFinder
	connections  sandboxclaim.ConnectionFinder
	keys         func() keys.Ring
	waiters      *sandboxclaim.Waiters
	defaultClass string
}

func NewREST(shared sandboxclaim.Shared, defaultClass string) *REST {
	return &REST{
		claims: shared.Claims, classes: shared.Classes, connections: shared.Connections, keys: shared.Keys,
		waiters: shared.Claims.Waiters, defaultClass: defaultClass,
	}
}

var _ rest.NamedCreater = &REST{}

// EnrolmentName is the name of the claim in which a subject signs in to a Connection. So there is one such claim at a time.
func EnrolmentName(connection, subject string) string {
	return v1alpha1.EnrolmentPrefix + "-" + lifecycle.NameDigits(13, connection, subject)
}

// enrolment is one call of enrol, whose caller may sign in.
type enrolment struct {
	*REST
	spec       *sandbox.SandboxEnrolSpec
	options    *metav1.CreateOptions
	connection *v1alpha1.Connection
	person     delegation.SignedIn
	// name is the claim's, and subject is empty for a shared session.
	name, subject  string
	named, created bool
}

// Create handles an enrol. name is - or the name of the caller's enrolment.
func (r *REST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.SandboxEnrol)
	if err := callers.CheckBody(ctx, name, body, validation.ValidateSandboxEnrol(body), admit); err != nil {
		return nil, err
	}
	e := &enrolment{REST: r, spec: &body.Spec, options: options, named: name != v1alpha1.AnyClaim}
	if err := e.authorize(ctx); err != nil {
		return nil, err
	}
	if e.named && name != e.name {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("claim %s is not your enrolment for Connection %s: put - in the URL", name, e.connection.Name))
	}
	audit.AddAuditAnnotation(ctx, sandboxclaim.AuditAnnotation, e.name)
	claim, err := e.run(ctx)
	if err != nil {
		return nil, err
	}
	body.Status, body.ManagedFields = e.answer(claim), nil
	return body, nil
}

// authorize finds out who signs in to what. A shared session is everybody's, so storing it takes a right of its own.
func (e *enrolment) authorize(ctx context.Context) error {
	user, err := e.claims.Callers.SignedIn(ctx, "", v1alpha1.EnrolmentSession)
	if err != nil {
		return err
	}
	var read txn.Evidence
	c, refused := connections.ToSignIn(e.spec.Connection, sandboxclaim.Remembering(ctx, &read, e.connections, txn.FromStore))
	switch {
	case read.Err != nil:
		return read.Err
	case refused != nil:
		return refusal.New(refused.Reason, "", "%s", refused.Message)
	case c.Spec.PerUser:
		e.subject = user.Subject
	default:
		resource := sandbox.Resource("connections")
		err = access.Review{Authorizer: e.claims.Callers.Authorizer, Resource: resource, Name: c.Name}.Require(ctx,
			"enrol", resource, c.Name,
			fmt.Sprintf("its session is shared by all sandboxes: ask for the verb enrol on connections.sandbox.omnia/%s in namespace %s", c.Name, c.Namespace))
	}
	e.connection, e.person, e.name = c, user, EnrolmentName(c.Name, e.subject)
	return err
}

// run gives the claim once it is no longer Pending, or when the call has waited long enough; nil after a cancel.
func (e *enrolment) run(ctx context.Context) (*sandbox.SandboxClaim, error) {
	seconds := min(ptr.Deref(e.spec.WaitSeconds, v1alpha1.MaxWaitSeconds), v1alpha1.MaxWaitSeconds)
	var waiter *sandboxclaim.Waiter
	if seconds > 0 && !dryrun.IsDryRun(e.options.DryRun) {
		key := types.NamespacedName{Namespace: request.NamespaceValue(ctx), Name: e.name}
		if waiter = e.waiters.Join(key); waiter != nil {
			defer e.waiters.Leave(waiter)
		}
	}
	timer := e.claims.Clock.NewTimer(time.Duration(seconds) * time.Second)
	defer timer.Stop()
	for {
		claim, err := e.step(ctx)
		for steps := 1; sandboxclaim.ChangedSince(err) && (!e.named || !apierrors.IsNotFound(err)) && steps < sandboxclaim.MaxSteps; steps++ {
			claim, err = e.step(ctx)
		}
		if claim == nil || waiter == nil || claim.Status.Phase != "" && claim.Status.Phase != sandbox.PhasePending {
			return claim, err
		}
		e.named = true // if it is cancelled meanwhile, this call starts no other
		select {
		case <-waiter.Wake:
		case <-timer.C():
			return claim, nil
		case <-e.waiters.Closing:
			return claim, nil
		case <-ctx.Done():
			return nil, apierrors.NewTimeoutError("the caller stopped waiting", sandboxclaim.RetryAfterSeconds)
		}
	}
}

// step reads the claim, and creates or deletes it if that is due.
func (e *enrolment) step(ctx context.Context) (*sandbox.SandboxClaim, error) {
	claim, err := e.claims.Get(ctx, e.name)
	switch {
	case apierrors.IsNotFound(err) && e.spec.Cancel:
		return nil, nil
	case apierrors.IsNotFound(err) && !e.named:
		return e.create(ctx)
	case err != nil:
		return nil, err
	case claim.Spec.Enrolment == nil:
		return nil, refusal.New(v1alpha1.StatusReasonEnrolmentInProgress, e.name,
			"claim %s has the name that this enrolment needs, but is not an enrolment: delete it", e.name)
	case claim.DeletionTimestamp != nil:
		return nil, refusal.New(v1alpha1.StatusReasonEnrolmentInProgress, e.name, "the last enrolment, claim %s, is being deleted: try again when it has gone", e.name)
	}
	own, ended := sandboxclaim.IsOf(claim, e.person), lifecycle.Terminal(v1alpha1.Phase(claim.Status.Phase))
	switch {
	case own && !e.spec.Cancel:
		return claim, nil
	case !own && !ended:
		return nil, refusal.New(v1alpha1.StatusReasonEnrolmentInProgress, e.name,
			"the person with the pseudonym %s is currently signing in to Connection %s, until %s at the latest: try again then",
			claim.Spec.RequestedBy.Subject, e.connection.Name,
			acquirerules.EnrolmentDeadline(sandboxclaim.Versioned(claim)).UTC().Format(time.RFC3339))
	case !own && e.named:
		return nil, apierrors.NewNotFound(sandbox.Resource("sandboxclaims"), e.name)
	case !dryrun.IsDryRun(e.options.DryRun):
		err = e.claims.Delete(ctx, claim, accounting.Because(accounting.EnrolmentEnded, "it was cancelled or replaced"))
	}
	if err != nil || e.spec.Cancel {
		return nil, err
	}
	return e.create(ctx)
}

// create refuses all that the leader would fail the claim for.
func (e *enrolment) create(ctx context.Context) (*sandbox.SandboxClaim, error) {
	fresh := e.newClaim()
	spec := &sandboxclaim.Versioned(fresh).Spec
	class, _, err := e.classes(ctx, fresh.Namespace, spec.ClassRef, txn.FromStore)
	if err != nil {
		return nil, err
	}
	if _, refused := connections.Enrol(spec, class, func(string) *v1alpha1.Connection { return e.connection }, e.keys().Newest()); refused != nil {
		return nil, refusal.New(refused.Reason, e.name, "%s", refused.Message)
	}
	role, _ := connections.EnrolmentRole(spec.ClassRef, class) // Enrol has asked that too
	fresh.Spec.Connections = []sandbox.ConnectionBinding{{Role: role, Connection: e.connection.Name, Subject: e.subject}}
	claim, err := e.claims.Create(ctx, fresh, sandboxclaim.Origin{}, func(*sandbox.SandboxClaim) txn.Join { return txn.Join{} },
		e.options)
	e.created = err == nil
	return claim, err
}

func (e *enrolment) newClaim() *sandbox.SandboxClaim {
	class := ptr.Deref(e.spec.ClassRef, sandbox.ClassReference{Kind: sandbox.ClusterSandboxClassKind, Name: e.defaultClass})
	class.Kind = cmp.Or(class.Kind, sandbox.SandboxClassKind)
	return &sandbox.SandboxClaim{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: e.connection.Namespace, Name: e.name, Labels: map[string]string{v1alpha1.LabelSession: v1alpha1.EnrolmentSession},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: "Connection", Name: e.connection.Name, UID: e.connection.UID}},
		},
		Spec: sandbox.SandboxClaimSpec{
			ClassRef: class, SessionID: v1alpha1.EnrolmentSession, RequestedBy: &sandbox.RequestedBy{Subject: e.person.Pseudonym},
			Enrolment: &sandbox.Enrolment{
				Connection: e.connection.Name, Subject: e.subject, MaxDuration: cmp.Or(e.spec.MaxDuration, &metav1.Duration{Duration: v1alpha1.DefaultEnrolmentDuration}),
			},
		},
	}
}

func (e *enrolment) answer(claim *sandbox.SandboxClaim) sandbox.SandboxEnrolStatus {
	if claim == nil {
		return sandbox.SandboxEnrolStatus{}
	}
	ready := v1alpha1.ReadyCondition(claim.Status.Conditions)
	out := sandbox.SandboxEnrolStatus{
		ClaimName: claim.Name, ClaimUID: claim.UID, Created: e.created, Phase: cmp.Or(claim.Status.Phase, sandbox.PhasePending),
		ExpiresAt: claim.Status.ExpiresAt, Reason: cmp.Or(ready.Reason, v1alpha1.ReasonCreating), Message: cmp.Or(ready.Message, lifecycle.CreatingMessage),
	}
	if out.Phase == sandbox.PhasePending {
		out.ExpiresAt, out.RetryAfterSeconds = acquirerules.EnrolmentExpiry(sandboxclaim.Versioned(claim)), sandboxclaim.RetryAfterSeconds
	}
	for view := range claim.Status.Addresses { // it has no other
		out.ViewPath = path.Join("/apis", v1alpha1.SchemeGroupVersion.String(), "namespaces", claim.Namespace, "sandboxclaims", claim.Name, "proxy", view) + "/"
	}
	return out
}
