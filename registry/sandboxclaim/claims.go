package sandboxclaim

import (
	"context"
	"errors"
	"fmt"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

// fieldManagerName is the field manager of what acquire, touch and release write.
const fieldManagerName = "sandbox-apiserver"

// Store reads and writes claims for the subresources. It does for them what the API's handlers do for other requests:
// admission and managed fields.
type Store struct {
	Main, Status *genericregistry.Store
	Joined       *genericregistry.Store // Main, for writes under conditions (internal/server/txn)
	Callers      *callers.Checker
	Waiters      *Waiters
	Clock        clock.Clock
	Admission    admission.Interface

	joinedStatus         *genericregistry.Store
	scheme               *runtime.Scheme
	interfaces           admission.ObjectInterfaces
	fields, statusFields *managedfields.FieldManager // nil until TrackFields
}

// WithoutSubresource gives a context without the request's subresource, because the store would take it for its own.
func WithoutSubresource(ctx context.Context) context.Context {
	info, ok := request.RequestInfoFrom(ctx)
	if !ok || info.Subresource == "" {
		return ctx
	}
	own := *info
	own.Subresource = ""
	return request.WithRequestInfo(ctx, &own)
}

// Get reads a claim from etcd.
func (c *Store) Get(ctx context.Context, name string) (*sandbox.SandboxClaim, error) {
	return c.getFrom(ctx, name, txn.FromStore)
}

// Cached reads a claim from this replica's cache.
func (c *Store) Cached(ctx context.Context, name string) (*sandbox.SandboxClaim, error) {
	return c.getFrom(ctx, name, txn.FromCache)
}

func (c *Store) getFrom(ctx context.Context, name, version string) (*sandbox.SandboxClaim, error) {
	obj, err := c.Main.Get(WithoutSubresource(ctx), name, &metav1.GetOptions{ResourceVersion: version})
	if err != nil {
		return nil, err
	}
	return obj.(*sandbox.SandboxClaim), nil
}

// AllCached returns the namespace's claims, as far as this replica's cache knows them.
func (c *Store) AllCached(ctx context.Context) (all []*v1alpha1.SandboxClaim, _ error) {
	list, err := c.Main.List(WithoutSubresource(ctx), &internalversion.ListOptions{ResourceVersion: txn.FromCache})
	if err != nil {
		return nil, fmt.Errorf("listing the namespace's claims: %w", err)
	}
	for _, claim := range list.(*sandbox.SandboxClaimList).Items {
		all = append(all, Versioned(&claim))
	}
	return all, nil
}

// BySession lists a runtime's claims of a session.
func (c *Store) BySession(ctx context.Context, runtimeName, session,
	version string) (*sandbox.SandboxClaimList, error) {
	selector := fields.AndSelectors(
		fields.OneTermEqualSelector(SessionField, session),
		fields.OneTermEqualSelector("spec.agentRuntimeRef.name", runtimeName))
	obj, err := c.Main.List(WithoutSubresource(ctx),
		&internalversion.ListOptions{FieldSelector: selector, ResourceVersion: version})
	if err != nil {
		return nil, fmt.Errorf("listing the session's claims: %w", err)
	}
	return obj.(*sandbox.SandboxClaimList), nil
}

// Create creates a claim for acquire. It goes through admission as if the caller had created it. Mutating admission may
// add labels and annotations, but not change the name, the owner or the spec. join says what else is in the
// transaction; it gets the claim, which has its UID once it is written.
func (c *Store) Create(ctx context.Context, claim *sandbox.SandboxClaim, from Origin,
	join func(*sandbox.SandboxClaim) txn.Join, options *metav1.CreateOptions) (*sandbox.SandboxClaim, error) {
	ctx = WithoutSubresource(ctx)
	validate := rest.ValidateAllObjectFunc
	if c.fields != nil {
		claim = c.fields.UpdateNoErrors(&v1alpha1.SandboxClaim{TypeMeta: metav1.TypeMeta{
			APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: "SandboxClaim"}}, claim, fieldManagerName).(*sandbox.SandboxClaim)
	}
	if c.Admission != nil {
		attributes := attributesOf(ctx, claim, claim, admission.Create, options, dryrun.IsDryRun(options.DryRun))
		if err := c.mutate(ctx, claim, attributes); err != nil {
			return nil, err
		}
		validate = rest.AdmissionToValidateObjectFunc(c.Admission, attributes, c.interfaces)
	}
	obj, err := c.Joined.Create(withOrigin(txn.With(ctx, join(claim)), from), claim, validate, options)
	if err != nil {
		return nil, err
	}
	return obj.(*sandbox.SandboxClaim), nil
}

// attributesOf describes a request for a claim, as it would be without the action's subresource.
func attributesOf(ctx context.Context, claim *sandbox.SandboxClaim, object runtime.Object, operation admission.Operation, options runtime.Object, dryRun bool) admission.Attributes {
	user, _ := request.UserFrom(ctx)
	return admission.NewAttributesRecord(object, nil, v1alpha1.SchemeGroupVersion.WithKind("SandboxClaim"), claim.Namespace, claim.Name,
		v1alpha1.SchemeGroupVersion.WithResource("sandboxclaims"), "", operation, options, dryRun, user)
}

func (c *Store) mutate(ctx context.Context, claim *sandbox.SandboxClaim, attributes admission.Attributes) error {
	mutation, ok := c.Admission.(admission.MutationInterface)
	if !ok || !mutation.Handles(admission.Create) {
		return nil
	}
	before := claim.DeepCopy()
	if err := mutation.Admit(ctx, attributes, c.interfaces); err != nil {
		return err
	}
	if claim.Name != before.Name || !apiequality.Semantic.DeepEqual(before.Spec, claim.Spec) ||
		!apiequality.Semantic.DeepEqual(before.OwnerReferences, claim.OwnerReferences) {
		return apierrors.NewForbidden(sandbox.Resource("sandboxclaims"), before.Name,
			errors.New("a mutating admission policy or webhook changed the name, the owner or the spec of an acquired claim: exempt sandboxclaims from it"))
	}
	return nil
}

// UpdateStatus changes the status of a claim, and retries on conflict. It writes nothing if change gives false.
func (c *Store) UpdateStatus(ctx context.Context, claim *sandbox.SandboxClaim,
	change func(*sandbox.SandboxClaim) (bool, error)) (*sandbox.SandboxClaim, error) {
	info := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
		next := old.DeepCopyObject().(*sandbox.SandboxClaim)
		if next.UID != claim.UID {
			return nil, anotherClaim(claim.Name)
		}
		changed, err := change(next)
		if err != nil || !changed || c.statusFields == nil {
			return next, err
		}
		return c.statusFields.UpdateNoErrors(old, next, fieldManagerName), nil
	})
	obj, _, err := c.Status.Update(WithoutSubresource(ctx), claim.Name, info, nil, rest.ValidateAllObjectUpdateFunc,
		false, &metav1.UpdateOptions{})
	if err != nil {
		return nil, err
	}
	return obj.(*sandbox.SandboxClaim), nil
}

// Delete deletes the claim if it has not changed since it was read. The controller then deletes its sandbox. It goes
// through admission as if the caller had deleted the claim.
func (c *Store) Delete(ctx context.Context, claim *sandbox.SandboxClaim, cause accounting.Cause) error {
	ctx = accounting.WithCause(ctx, cause)
	options := &metav1.DeleteOptions{
		Preconditions:     &metav1.Preconditions{UID: ptr.To(claim.UID), ResourceVersion: ptr.To(claim.ResourceVersion)},
		PropagationPolicy: ptr.To(metav1.DeletePropagationBackground),
	}
	validate := rest.ValidateAllObjectFunc
	if c.Admission != nil {
		validate = rest.AdmissionToValidateObjectDeleteFunc(c.Admission,
			attributesOf(ctx, claim, nil, admission.Delete, options, false), c.interfaces)
	}
	_, _, err := c.Main.Delete(WithoutSubresource(ctx), claim.Name, validate, options)
	return err
}

func anotherClaim(name string) error {
	return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), name,
		errors.New("the claim was replaced by a new one of the same name (its UID differs): acquire again"))
}

// ChangedMeanwhile is the conflict for a claim that has changed since it was read.
func ChangedMeanwhile(name string) error {
	return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), name, errors.New("the claim has changed: try again"))
}

// MaxSteps limits how often a step is tried again because the claim has changed. An admission webhook may refuse with
// the same error, and would otherwise be called for ever.
const MaxSteps = 20

// ChangedSince reports whether a write failed because the claim has changed since it was read. If etcd did not answer,
// it may have changed too.
func ChangedSince(err error) bool {
	// Package apierrors goes by the code of a reason that it does not know, such as MountNotFound.
	if refusal.IsReason(apierrors.ReasonForError(err)) {
		return false
	}
	return apierrors.IsNotFound(err) || apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) ||
		errors.Is(err, txn.ErrUnknown)
}
