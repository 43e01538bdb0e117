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
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// fieldManagerName is the field manager of what acquire, touch and release write.
const fieldManagerName = "sandbox-apiserver"

// claims reads and writes claims for the actions. It does for them what the API's handlers do for other requests: admission and managed fields.
type claims struct {
	store, status        *genericregistry.Store
	joined, joinedStatus *genericregistry.Store // for writes under conditions (registry/txn)
	clock                clock.Clock
	scheme               *runtime.Scheme
	admission            admission.Interface
	interfaces           admission.ObjectInterfaces
	fields, statusFields *managedfields.FieldManager // nil until TrackFields
}

func (c *claims) newFieldManager(converter managedfields.TypeConverter, subresource string, reset rest.ResetFieldsStrategy) (*managedfields.FieldManager, error) {
	return managedfields.NewDefaultFieldManager(converter, runtime.UnsafeObjectConvertor(c.scheme), c.scheme, c.scheme,
		v1alpha1.SchemeGroupVersion.WithKind("SandboxClaim"), sandbox.SchemeGroupVersion, subresource,
		fieldpath.NewExcludeFilterSetMap(reset.GetResetFields()))
}

// asClaims gives a context without the request's subresource, because the store would take it for its own.
func asClaims(ctx context.Context) context.Context {
	info, ok := request.RequestInfoFrom(ctx)
	if !ok || info.Subresource == "" {
		return ctx
	}
	own := *info
	own.Subresource = ""
	return request.WithRequestInfo(ctx, &own)
}

// get reads a claim from etcd.
func (c *claims) get(ctx context.Context, name string) (*sandbox.SandboxClaim, error) {
	return c.getFrom(ctx, name, txn.FromStore)
}

// cached reads a claim from this replica's cache.
func (c *claims) cached(ctx context.Context, name string) (*sandbox.SandboxClaim, error) {
	return c.getFrom(ctx, name, txn.FromCache)
}

func (c *claims) getFrom(ctx context.Context, name, version string) (*sandbox.SandboxClaim, error) {
	obj, err := c.store.Get(asClaims(ctx), name, &metav1.GetOptions{ResourceVersion: version})
	if err != nil {
		return nil, err
	}
	return obj.(*sandbox.SandboxClaim), nil
}

// allCached returns the namespace's claims, as far as this replica's cache knows them.
func (c *claims) allCached(ctx context.Context) (all []*v1alpha1.SandboxClaim, _ error) {
	list, err := c.store.List(asClaims(ctx), &internalversion.ListOptions{ResourceVersion: txn.FromCache})
	if err != nil {
		return nil, fmt.Errorf("listing the namespace's claims: %w", err)
	}
	for _, claim := range list.(*sandbox.SandboxClaimList).Items {
		all = append(all, versionedClaim(&claim))
	}
	return all, nil
}

// bySession lists a runtime's claims of a session.
func (c *claims) bySession(ctx context.Context, runtimeName, session, version string) (*sandbox.SandboxClaimList, error) {
	selector := fields.AndSelectors(
		fields.OneTermEqualSelector(sessionField, session),
		fields.OneTermEqualSelector("spec.agentRuntimeRef.name", runtimeName))
	obj, err := c.store.List(asClaims(ctx), &internalversion.ListOptions{FieldSelector: selector, ResourceVersion: version})
	if err != nil {
		return nil, fmt.Errorf("listing the session's claims: %w", err)
	}
	return obj.(*sandbox.SandboxClaimList), nil
}

// create creates a claim for acquire. It goes through admission as if the caller had created it. Mutating admission may add labels and annotations,
// but not change the name, the owner or the spec. join says what else is in the transaction; it gets the claim, which has its UID once it is written.
func (c *claims) create(ctx context.Context, claim *sandbox.SandboxClaim, from origin, join func(*sandbox.SandboxClaim) txn.Join, options *metav1.CreateOptions) (*sandbox.SandboxClaim, error) {
	ctx = asClaims(ctx)
	validate := rest.ValidateAllObjectFunc
	if c.fields != nil {
		claim = c.fields.UpdateNoErrors(&v1alpha1.SandboxClaim{TypeMeta: metav1.TypeMeta{
			APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: "SandboxClaim"}}, claim, fieldManagerName).(*sandbox.SandboxClaim)
	}
	if c.admission != nil {
		attributes := attributesOf(ctx, claim, claim, admission.Create, options, dryrun.IsDryRun(options.DryRun))
		if err := c.mutate(ctx, claim, attributes); err != nil {
			return nil, err
		}
		validate = rest.AdmissionToValidateObjectFunc(c.admission, attributes, c.interfaces)
	}
	obj, err := c.joined.Create(withOrigin(txn.With(ctx, join(claim)), from), claim, validate, options)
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

func (c *claims) mutate(ctx context.Context, claim *sandbox.SandboxClaim, attributes admission.Attributes) error {
	mutation, ok := c.admission.(admission.MutationInterface)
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

// updateStatus changes the status of a claim, and retries on conflict. It writes nothing if change gives false.
func (c *claims) updateStatus(ctx context.Context, claim *sandbox.SandboxClaim, change func(*sandbox.SandboxClaim) (bool, error)) (*sandbox.SandboxClaim, error) {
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
	obj, _, err := c.status.Update(asClaims(ctx), claim.Name, info, nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	if err != nil {
		return nil, err
	}
	return obj.(*sandbox.SandboxClaim), nil
}

// delete deletes the claim if it has not changed since it was read. The controller then deletes its sandbox. It goes through admission as if the caller
// had deleted the claim.
func (c *claims) delete(ctx context.Context, claim *sandbox.SandboxClaim) error {
	options := &metav1.DeleteOptions{
		Preconditions:     &metav1.Preconditions{UID: ptr.To(claim.UID), ResourceVersion: ptr.To(claim.ResourceVersion)},
		PropagationPolicy: ptr.To(metav1.DeletePropagationBackground),
	}
	validate := rest.ValidateAllObjectFunc
	if c.admission != nil {
		validate = rest.AdmissionToValidateObjectDeleteFunc(c.admission, attributesOf(ctx, claim, nil, admission.Delete, options, false), c.interfaces)
	}
	_, _, err := c.store.Delete(asClaims(ctx), claim.Name, validate, options)
	return err
}

func anotherClaim(name string) error {
	return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), name,
		errors.New("the claim was replaced by a new one of the same name (its UID differs): acquire again"))
}

func changedMeanwhile(name string) error {
	return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), name, errors.New("the claim has changed: try again"))
}
