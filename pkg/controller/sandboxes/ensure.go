package sandboxes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/spans"
)

// part is one of a Sandbox's objects: as it was built, as it exists, and how the two are compared.
type part struct {
	kind  string
	built client.Object
	live  client.Object
	// same says whether live is as it was built.
	same func() bool
	// restore changes live back to built, except for what others may set.
	restore func()
	// refresh builds the object again from live reads before it is written; nil if it depends on the Sandbox alone.
	refresh func(context.Context) error
	// outdated says whether live can differ from built because something that the object depends on has changed, rather than because somebody
	// modified the object; nil if it depends on the Sandbox alone.
	outdated func() bool
}

// policyPart is the sandbox's NetworkPolicy. It depends on the Services that the class allows.
func (r *Reconciler) policyPart(w *work) *part {
	built, live := hostobjects.NetworkPolicy(w.sandbox, r.ServerNamespace, w.egress.rules), &networkingv1.NetworkPolicy{}
	return &part{
		kind: "NetworkPolicy", built: built, live: live,
		same:    func() bool { return hostobjects.SameNetworkPolicy(built, live) },
		restore: func() { live.Spec = built.Spec },
		refresh: func(ctx context.Context) error {
			egress, err := r.egressOf(ctx, r.Host.Live, w.sandbox)
			if err == nil {
				w.egress, built.Spec.Egress = egress, egress.rules
			}
			return err
		},
		outdated: func() bool {
			updated := built.DeepCopy()
			updated.Spec.Egress = live.Spec.Egress
			proxyMoved := w.sandbox.Spec.Egress != nil &&
				equality.Semantic.DeepEqual(hostobjects.WithoutProxyAddress(built.Spec.Egress), hostobjects.WithoutProxyAddress(live.Spec.Egress))
			return (allowsEgress(w.sandbox) || proxyMoved) && hostobjects.SameNetworkPolicy(updated, live)
		},
	}
}

func servicePart(s *v1alpha1.Sandbox) *part {
	built, live := hostobjects.Service(s), &corev1.Service{}
	return &part{
		kind: "Service", built: built, live: live,
		same:    func() bool { return hostobjects.SameService(built, live) },
		restore: func() { hostobjects.RestoreService(built, live) },
	}
}

func slicePart(built *discoveryv1.EndpointSlice) *part {
	live := &discoveryv1.EndpointSlice{}
	return &part{
		kind: "EndpointSlice", built: built, live: live,
		same: func() bool { return hostobjects.SameEndpointSlice(built, live) },
		restore: func() { // the owner too: an earlier pod may have had this name
			live.Endpoints, live.Ports, live.OwnerReferences = built.Endpoints, built.Ports, built.OwnerReferences
		},
		outdated: func() bool { return true }, // it depends on the pod's readiness
	}
}

// ensure creates or repairs one object. If that is not possible now, it returns the obstacle.
func (r *Reconciler) ensure(ctx context.Context, w *work, p *part) (_ lifecycle.Obstacle, err error) {
	ctx, span := spans.StartApply(ctx, p.kind, p.built.GetName())
	defer func() { span.End(err) }()
	err = r.Host.Get(ctx, client.ObjectKeyFromObject(p.built), p.live)
	if apierrors.IsNotFound(err) {
		var created bool
		var obstacle lifecycle.Obstacle
		if created, obstacle, err = r.create(ctx, w, p); created || obstacle.Exists() {
			return obstacle, err
		}
	}
	if err != nil {
		return lifecycle.Obstacle{}, fmt.Errorf("applying %s %s/%s: %w", p.kind, p.built.GetNamespace(), p.built.GetName(), err)
	}
	if obstacle, err := r.checkOwner(ctx, w.sandbox, p.kind, p.live); err != nil || obstacle.Exists() {
		return obstacle, err
	}
	if p.same() {
		return lifecycle.Obstacle{}, nil
	}
	if p.refresh != nil {
		if err := p.refresh(ctx); err != nil || p.same() {
			return lifecycle.Obstacle{}, err // the object is right, and the cache lagged behind
		}
	}
	return r.restore(ctx, w.sandbox, p)
}

// checkOwner returns an obstacle if an existing object does not belong to the Sandbox, or is being deleted. Objects of an earlier Sandbox of the
// same name are deleted, the NetworkPolicy last.
func (r *Reconciler) checkOwner(ctx context.Context, s *v1alpha1.Sandbox, kind string, live client.Object) (lifecycle.Obstacle, error) {
	name := fmt.Sprintf("%s %s/%s", kind, live.GetNamespace(), live.GetName())
	switch owner := hostobjects.OwnerOf(s, live); {
	case owner == hostobjects.Foreign:
		return lifecycle.NameTaken(name), nil
	case owner == hostobjects.Own && live.GetDeletionTimestamp() == nil:
		return lifecycle.Obstacle{}, nil
	case live.GetDeletionTimestamp() == nil:
		if err := r.Confirm(ctx); err != nil {
			return lifecycle.Obstacle{}, fmt.Errorf("confirming that the earlier Sandbox of %s no longer exists: %w", name, err)
		}
		gone, err := r.removeObjects(ctx, client.ObjectKeyFromObject(s), s.UID)
		if err == nil && gone {
			err = r.deleteObject(ctx, live)
		}
		return lifecycle.BeingDeleted(name), err
	}
	return lifecycle.BeingDeleted(name), nil
}

// create creates an object that is not in the cache. If it exists all the same, create reads it and returns false.
func (r *Reconciler) create(ctx context.Context, w *work, p *part) (bool, lifecycle.Obstacle, error) {
	if p.refresh != nil {
		if err := p.refresh(ctx); err != nil {
			return false, lifecycle.Obstacle{}, err
		}
	}
	created, obstacle, err := r.createOrRead(ctx, p.kind, p.built, p.live)
	if created {
		// The response was decoded into built.
		p.live = p.built
		if w.sandbox.Status.ReadyAt != nil && p.kind != "EndpointSlice" && !w.resumes { // it existed before
			r.recordRepaired(w.sandbox, p.kind, p.live, "had been deleted and was created again")
		}
	}
	return created, obstacle, err
}

// createOrRead creates an object that is not in the cache, and says whether it did. If the object exists all the same, it is read into live: the
// cache lags behind, or the object lacks the label that the cache selects.
func (r *Reconciler) createOrRead(ctx context.Context, kind string, built, live client.Object) (bool, lifecycle.Obstacle, error) {
	err := r.Host.Create(ctx, built)
	if err == nil {
		klog.FromContext(ctx).V(2).Info("Created", "kind", kind, "object", klog.KObj(built))
		return true, lifecycle.Obstacle{}, nil
	}
	if !apierrors.IsAlreadyExists(err) {
		obstacle, err := refusal(err)
		return false, obstacle, err
	}
	if err = r.Host.Live.Get(ctx, client.ObjectKeyFromObject(built), live); apierrors.IsNotFound(err) {
		err = errChanged
	}
	return false, lifecycle.Obstacle{}, err
}

// restore changes the Sandbox's own object back to what was built.
func (r *Reconciler) restore(ctx context.Context, s *v1alpha1.Sandbox, p *part) (lifecycle.Obstacle, error) {
	outdated := p.outdated != nil && p.outdated()
	before := p.live.DeepCopyObject().(client.Object)
	labels := map[string]string{}
	maps.Copy(labels, p.live.GetLabels())
	maps.Copy(labels, p.built.GetLabels())
	p.live.SetLabels(labels)
	p.restore()
	err := r.Host.Patch(ctx, p.live, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	switch {
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return lifecycle.Obstacle{}, errChanged
	case err != nil:
		return refusal(err)
	case p.live.GetResourceVersion() == before.GetResourceVersion(): // a webhook reverts the change each time
	case !outdated:
		r.recordRepaired(s, p.kind, p.live, "was modified and has been restored")
	case p.kind == "NetworkPolicy" && allowsEgress(s): // an EndpointSlice changes too often for Events
		r.Events.Tell(setup.Event{
			Regarding: setup.BoundClaimRef(s), Type: corev1.EventTypeNormal, Reason: reasonEgressUpdated, Action: setup.ActionRepair,
			Note: fmt.Sprintf("NetworkPolicy %s was updated, because a Service or a resolver that the sandbox may reach has changed", p.built.GetName()),
		})
	}
	return lifecycle.Obstacle{}, nil
}

// refusal returns the obstacle if the API server has refused a write, and any other error as it is.
func refusal(err error) (lifecycle.Obstacle, error) {
	status := apierrors.APIStatus(nil)
	switch {
	case !errors.As(err, &status):
		return lifecycle.Obstacle{}, err
	case apierrors.IsInvalid(err) && namesField(status.Status()):
		return lifecycle.Rejected(status.Status().Message), nil
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err), apierrors.IsBadRequest(err), apierrors.IsInternalError(err):
		return lifecycle.Refused(status.Status().Message), nil // by a quota, an admission policy or a webhook, or because a webhook does not answer
	}
	return lifecycle.Obstacle{}, err
}

// namesField says whether the API server's own validation refused the object, which is final. An admission policy may be changed, and its refusals
// name no field.
func namesField(status metav1.Status) bool {
	return status.Details != nil && slices.ContainsFunc(status.Details.Causes, func(cause metav1.StatusCause) bool { return cause.Field != "" })
}

const (
	reasonRepaired      = "Repaired"
	reasonEgressUpdated = "EgressUpdated"
)

// recordRepaired records an Event that one of a sandbox's objects had been changed or deleted.
func (r *Reconciler) recordRepaired(s *v1alpha1.Sandbox, kind string, object client.Object, what string) {
	related := &corev1.ObjectReference{Kind: kind, Namespace: object.GetNamespace(), Name: object.GetName(), UID: object.GetUID()}
	if gvk, err := r.Host.GroupVersionKindFor(object); err == nil {
		related.APIVersion = gvk.GroupVersion().String()
	}
	r.Events.Tell(setup.Event{
		Regarding: setup.BoundClaimRef(s), Related: related, Type: corev1.EventTypeWarning,
		Reason: reasonRepaired, Action: setup.ActionRepair, Note: fmt.Sprintf("%s %s %s", kind, object.GetName(), what),
	})
}
