// Package hosts serves sandboxclaims/hosts, which replaces the list of hosts that a sandbox may reach.
package hosts

import (
	"cmp"
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// REST serves sandboxclaims/{name}/hosts. It stores the list in the claim's status, and waits until the
// controllers report that it is in force.
type REST struct {
	restutil.Subresource[sandbox.SandboxHosts]
	claims      *sandboxclaim.Store
	sandboxes   sandboxclaim.SandboxReader
	connections sandboxclaim.ConnectionFinder
}

func NewREST(shared sandboxclaim.Shared) *REST {
	return &REST{claims: shared.Claims, sandboxes: shared.Sandboxes, connections: shared.Connections}
}

var _ rest.NamedCreater = &REST{}

func (r *REST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	options *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.SandboxHosts)
	if name == v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest("put the claim's name (status.claimName of the acquire) in the URL")
	}
	if err := callers.CheckBody(ctx, name, body, validation.ValidateSandboxHosts(body), admit); err != nil {
		return nil, err
	}
	claim, _, err := r.claims.GetForUse(ctx, name, body.Spec.UID)
	if err != nil {
		return nil, err
	}
	list := (*v1alpha1.AllowedHosts)(&body.Spec.AllowedHosts)
	if err := r.check(ctx, claim, list); err != nil {
		return nil, err
	}
	body.ManagedFields = nil
	if dryrun.IsDryRun(options.DryRun) {
		return body, nil
	}
	if claim, err = r.store(ctx, claim, list); err != nil {
		return nil, err
	}
	return body, r.await(ctx, claim)
}

func (r *REST) check(ctx context.Context, claim *sandbox.SandboxClaim, list *v1alpha1.AllowedHosts) error {
	if err := cmp.Or(r.claims.Callers.CheckSubject(ctx, claim), sandboxclaim.Usable(claim)); err != nil {
		return err
	}
	if claim.Status.SandboxName == "" {
		return cmp.Or(sandboxclaim.CheckBound(claim), sandboxclaim.PodNotReady(claim))
	}
	versioned := sandboxclaim.Versioned(claim)
	s, err := r.sandboxes.Of(ctx, versioned)
	if apierrors.IsNotFound(err) {
		return sandboxclaim.PodNotReady(claim)
	}
	if err != nil {
		return err
	}
	settings := lifecycle.SettingsOf(&versioned.Spec)
	settings.Hosts = list
	read := &txn.Evidence{}
	find := sandboxclaim.Remembering(ctx, read, r.connections, txn.FromStore)
	if why := lifecycle.HostsRefusal(&s.Spec.Class, settings, s.Spec.Egress, find); why != "" && read.Err == nil {
		return refusal.New(v1alpha1.StatusReasonHostsNotPermitted, claim.Name, "%s", why)
	}
	return read.Err
}

// store writes nothing if the claim has the list already, so a retry waits for the same confirmation.
func (r *REST) store(ctx context.Context, claim *sandbox.SandboxClaim,
	list *v1alpha1.AllowedHosts) (*sandbox.SandboxClaim, error) {
	return r.claims.UpdateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
		before := sandboxclaim.Versioned(fresh)
		if err := sandboxclaim.Usable(fresh); err != nil || list.Same(before.Hosts()) {
			return false, err
		}
		fresh.Status.Hosts = &sandbox.HostsStatus{
			AllowedHosts: sandbox.AllowedHosts(*list), Generation: before.Status.Hosts.GetGeneration() + 1,
		}
		return true, nil
	})
}

// await waits until the list with which a claim was stored is in force.
func (r *REST) await(ctx context.Context, stored *sandbox.SandboxClaim) error {
	waiters := r.claims.Waiters
	busy := apierrors.NewTooManyRequests("the list of hosts is stored, but this replica cannot wait until it is in "+
		"force: try again", sandboxclaim.RetryAfterSeconds)
	waiter := waiters.JoinBriefly(types.NamespacedName{Namespace: stored.Namespace, Name: stored.Name})
	if waiter == nil {
		return busy
	}
	defer waiters.Leave(waiter)
	timer := r.claims.Clock.NewTimer(v1alpha1.MaxWaitSeconds * time.Second)
	defer timer.Stop()
	for {
		claim, err := r.claims.Get(ctx, stored.Name)
		switch {
		case apierrors.IsNotFound(err), err == nil && (claim.UID != stored.UID || sandboxclaim.Usable(claim) != nil):
			return refusal.New(v1alpha1.StatusReasonSandboxEnded, stored.Name,
				"sandbox %s ended before its list of hosts was in force", stored.Name)
		case err != nil:
			return err
		case sandboxclaim.Versioned(claim).Status.Hosts.GetGeneration() != stored.Status.Hosts.Generation:
			return notConfirmed(claim, "another call has replaced it")
		case claim.Status.Hosts.InForce:
			return nil
		}
		select {
		case <-waiter.Wake:
		case <-timer.C():
			return notConfirmed(claim, whyUnconfirmed(claim))
		case <-waiters.Closing:
			return busy
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func whyUnconfirmed(claim *sandbox.SandboxClaim) string {
	if claim.Status.Phase != sandbox.PhaseBound {
		return v1alpha1.ReadyCondition(claim.Status.Conditions).Message
	}
	return cmp.Or(claim.Status.Hosts.Message, "the server's leader has not reported on it")
}

func notConfirmed(claim *sandbox.SandboxClaim, why string) error {
	return refusal.New(v1alpha1.StatusReasonHostsNotConfirmed, claim.Name,
		"the new list of hosts is not known to be in force (%s), so sandbox %s may still reach others: "+
			"set the list again, or end the sandbox", why, claim.Name)
}
