package sandboxes

import (
	"cmp"
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/buildrules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// findOwner reads the Sandbox's claim or session into w.Claim. If that no longer needs the Sandbox, ended is true, and
// owner is what is left of it.
func (r *Reconciler) findOwner(ctx context.Context, w *step.Work) (owner client.Object, ended bool, err error) {
	s := w.Sandbox
	if s.Spec.ClaimRef == nil {
		return nil, false, nil
	}
	owner, err = step.ReadOwner(ctx, r.Own, s)
	if s.Annotations[v1alpha1.AnnotationKeep] != "" && s.Spec.Agent == nil {
		if claim, exists := owner.(*v1alpha1.SandboxClaim); exists {
			w.Claim = factsOf(claim)
		}
		return owner, false, err
	}
	if err == nil && owner == nil && !r.sawDeletion(s) { // the cache may not have the owner yet
		owner, err = step.ReadOwner(ctx, r.Own.Live, s)
	}
	if err == nil && owner == nil {
		err = r.Confirm(ctx)
	}
	if err != nil {
		return nil, false, fmt.Errorf("looking for the claim of Sandbox %s: %w", w.Key(), err)
	}
	return owner, !noteOwner(w, owner), nil
}

// deletionTTL is how long the deletion of a claim is remembered. Afterwards it takes a live read.
const deletionTTL = time.Minute

// deletedClaim has the name too, because a migration deletes a claim under its old name and keeps its UID.
type deletedClaim struct {
	name string
	uid  types.UID
}

// rememberDeletions passes all events, and remembers the claims that were deleted.
func (r *Reconciler) rememberDeletions() predicate.TypedPredicate[*v1alpha1.SandboxClaim] {
	return predicate.TypedFuncs[*v1alpha1.SandboxClaim]{
		DeleteFunc: func(e event.TypedDeleteEvent[*v1alpha1.SandboxClaim]) bool {
			r.deleted.Set(deletedClaim{e.Object.Name, e.Object.UID}, nil, deletionTTL)
			return true
		},
	}
}

// sawDeletion reports whether the watch has shown the deletion of the claim that a Sandbox is bound to.
func (r *Reconciler) sawDeletion(s *v1alpha1.Sandbox) bool {
	_, seen := r.deleted.Get(deletedClaim{s.Spec.ClaimRef.Name, s.Spec.ClaimRef.UID})
	return seen
}

// noteOwner sets w.Claim, and reports whether the claim or the session needs the Sandbox.
func noteOwner(w *step.Work, owner client.Object) (needed bool) {
	s := w.Sandbox
	switch owner := owner.(type) {
	case *v1alpha1.SandboxClaim:
		w.Claim = factsOf(owner)
		w.Claim.BoundAt = ptr.Deref(owner.Status.BoundAt, metav1.MicroTime{}).Time
		if (s.Spec.PoolName != "" || s.Reusable() || lifecycle.Admitted(owner)) && owner.Status.SandboxName != s.Name {
			w.RequeueIn(setup.Recheck) // if the claim ends before it names this Sandbox, no event leads here
		}
		keepsLog := s.Status.Exit != nil && owner.DeletionTimestamp == nil // of an enrolment's pod
		return needsSandbox(owner) || keepsLog
	case *v1alpha1.AgentSession:
		w.Claim.BoundAt = ptr.Deref(owner.Status.StartedAt, metav1.MicroTime{}).Time
		if owner.Status.SandboxName == "" {
			w.RequeueIn(setup.Recheck)
		}
		// Its controller deletes the Sandbox that it names. Another one comes from a late write of an earlier leader.
		return cmp.Or(owner.Status.SandboxName, s.Name) == s.Name
	}
	return false
}

func factsOf(claim *v1alpha1.SandboxClaim) step.Claim {
	return step.Claim{
		Snapshot:  claim.Snapshot(),
		Saved:     claim.Status.SnapshotRef != nil,
		Suspended: lifecycle.WantsNoPod(claim),
		Builds:    buildrules.BuildOfSession(claim.Spec.SessionID) != "",
		Hosts:     claim.Status.Hosts,
	}
}

// needsSandbox reports whether a claim still needs its Sandbox. A claim that is deleted with propagationPolicy Orphan
// does, until its controller has marked the Sandbox to stay.
func needsSandbox(claim *v1alpha1.SandboxClaim) bool {
	deleted := claim.DeletionTimestamp != nil && !controllerutil.ContainsFinalizer(claim, v1alpha1.FinalizerOrphan)
	return !lifecycle.Terminal(claim.Status.Phase) && !deleted
}
