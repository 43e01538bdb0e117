package sandboxclaim

import (
	"context"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/claimmetrics"
)

// ReleaseREST serves sandboxclaims/{name}/release, which says that a conversation has ended, or that it goes on after all.
type ReleaseREST struct {
	claims *Store
}

func NewReleaseREST(shared Shared) *ReleaseREST {
	return &ReleaseREST{claims: shared.Claims}
}

var _ rest.NamedCreater = &ReleaseREST{}

func (*ReleaseREST) New() runtime.Object { return &sandbox.SandboxRelease{} }

func (*ReleaseREST) Destroy() {} // the main resource destroys the store

// Create releases the named claim, or with - all claims of the session, or cancels their release. It is no error if there are none.
func (r *ReleaseREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	body, ok := obj.(*sandbox.SandboxRelease)
	if !ok {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("the body is a %T: send a SandboxRelease", obj))
	}
	errs := validation.ValidateSandboxRelease(body, name == v1alpha1.AnyClaim)
	if err := callers.CheckBody(ctx, "SandboxRelease", name, body, errs, admit); err != nil {
		return nil, err
	}
	claims, owner, err := r.find(ctx, name, body)
	if err != nil {
		return nil, err
	}
	if claims, err = r.claims.withWholeGroup(ctx, claims); err != nil {
		return nil, err
	}
	body.Status = sandbox.SandboxReleaseStatus{}
	if len(claims) > 0 {
		audit.AddAuditAnnotation(ctx, AuditAnnotation, namesOf(claims))
	}
	dryRun := dryrun.IsDryRun(options.DryRun)
	for i := range claims {
		var done *sandbox.ReleasedClaim
		if body.Spec.Cancel {
			done, err = r.claims.CancelRelease(ctx, &claims[i], dryRun)
		} else {
			done, err = r.claims.Release(ctx, &claims[i], owner, ReleaseOptions{Now: body.Spec.Now, DryRun: dryRun})
		}
		if err != nil {
			return nil, err
		}
		if done != nil {
			body.Status.Claims = append(body.Status.Claims, *done)
		}
	}
	body.ManagedFields = nil
	return body, nil
}

// find gives the claims that the call is about, and their AgentRuntime, for which the caller must be allowed to act. The runtime is nil if it is
// gone: its claims can still be released.
func (r *ReleaseREST) find(ctx context.Context, name string, body *sandbox.SandboxRelease) ([]sandbox.SandboxClaim, *omniav1alpha1.AgentRuntime, error) {
	if name == v1alpha1.AnyClaim {
		owner, err := r.claims.Callers.AuthorizeEvenIfGone(ctx, request.NamespaceValue(ctx), body.Spec.AgentRuntime)
		if err != nil {
			return nil, nil, err
		}
		claims, err := r.claims.BySession(ctx, body.Spec.AgentRuntime, body.Spec.SessionID, txn.FromStore)
		if err != nil {
			return nil, nil, err
		}
		return slices.DeleteFunc(claims.Items, func(c sandbox.SandboxClaim) bool { return !hasHandle(&c, body.Spec.Handle) }), owner, nil
	}
	claim, owner, err := r.claims.namedClaim(ctx, name, body.Spec.UID)
	if apierrors.IsNotFound(err) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	return []sandbox.SandboxClaim{*claim}, owner, nil
}

// hasHandle says whether the handle of a release, which may be empty, includes the claim.
func hasHandle(claim *sandbox.SandboxClaim, handle string) bool {
	return handle == "" || handle == claim.Spec.Handle || handle == v1alpha1.OnlySandbox+"/"+path.Base(claim.Spec.Handle)
}

func namesOf(claims []sandbox.SandboxClaim) string {
	names := make([]string, len(claims))
	for i := range claims {
		names[i] = claims[i].Name
	}
	return strings.Join(names, ",")
}

// ReleaseOptions modify a release.
type ReleaseOptions struct {
	Now    bool // without grace
	DryRun bool
}

// Release deletes a claim whose conversation has ended, or schedules its deletion. It gives nil if there is nothing to
// do. If the claim has changed meanwhile, it decides again, because the claim may have become Bound.
func (c *Store) Release(ctx context.Context, claim *sandbox.SandboxClaim, owner *omniav1alpha1.AgentRuntime,
	how ReleaseOptions) (*sandbox.ReleasedClaim, error) {
	for uid := claim.UID; claim.UID == uid; {
		now := c.Clock.Now()
		due := lifecycle.Release(Versioned(claim), owner, now)
		if how.Now {
			due = due.WithoutGrace(now)
		}
		if due == (lifecycle.Released{}) {
			return nil, nil
		}
		done := &sandbox.ReleasedClaim{Name: claim.Name, UID: uid, ReleaseAt: due.At, Deleted: due.Delete}
		if how.DryRun || lifecycle.Ends(Versioned(claim)) {
			return done, nil
		}
		err := c.carryOut(ctx, claim, due, now)
		if err == nil {
			return done, nil
		}
		if apierrors.IsConflict(err) {
			claim, err = c.Get(ctx, claim.Name)
		}
		if apierrors.IsNotFound(err) {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("releasing claim %s: %w", done.Name, err)
		}
	}
	return nil, nil // the name now belongs to a new claim
}

// carryOut writes what was decided. It gives a conflict if the claim has changed since.
func (c *Store) carryOut(ctx context.Context, claim *sandbox.SandboxClaim, due lifecycle.Released,
	now time.Time) error {
	switch {
	case due.Delete:
		cause := accounting.Because(accounting.Released, "it was released before it had a sandbox")
		if err := c.Delete(ctx, claim, cause); err != nil {
			return err
		}
		claimmetrics.Releases.WithLabelValues(claimmetrics.CauseAtOnce).Inc()
	default: // A repeated release is written too, because a use between the two may not have been reported yet.
		_, err := c.UpdateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
			if fresh.ResourceVersion != claim.ResourceVersion {
				return false, ChangedMeanwhile(claim.Name)
			}
			if due.Now {
				fresh.Status.Stop = &sandbox.Stop{At: *due.At}
				return true, nil
			}
			fresh.Status.ReleaseAt = due.At
			fresh.Status.ReleasedAt = &metav1.MicroTime{Time: now}
			return true, nil
		})
		if err != nil {
			return err
		}
		if claim.Status.ReleaseAt == nil {
			claimmetrics.Releases.WithLabelValues(claimmetrics.CauseScheduled).Inc()
		}
	}
	return nil
}

// CancelRelease cancels a scheduled release of a claim. It gives nil if the claim has ended.
func (c *Store) CancelRelease(ctx context.Context, claim *sandbox.SandboxClaim,
	dryRun bool) (*sandbox.ReleasedClaim, error) {
	err := Usable(claim)
	if err == nil && claim.Status.ReleaseAt != nil && !dryRun {
		// With this idle timeout, it writes only if there still is a release to cancel.
		_, err = c.Use(ctx, claim, math.MaxInt64)
	}
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("cancelling the release of claim %s: %w", claim.Name, err)
	}
	return &sandbox.ReleasedClaim{Name: claim.Name, UID: claim.UID}, nil
}
