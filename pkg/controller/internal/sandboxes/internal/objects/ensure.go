// Package objects creates, repairs, finds and deletes the objects of a Sandbox in the host cluster.
package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// Part is one of a Sandbox's objects: as it was built, as it exists, and how the two are compared.
type Part struct {
	Kind        string
	Built, Live client.Object
	// Same reports whether Live is as it was built.
	Same func() bool
	// Restore changes Live back to Built, except for what others may set.
	Restore func()
	// MayBeMissing means that creating the object for a Sandbox that has been Ready is not a repair.
	MayBeMissing bool

	// The remaining functions are nil if the object depends on the Sandbox alone.

	// Refresh builds the object again from live reads before it is written.
	Refresh func(context.Context) error
	// Outdated reports whether Live can differ from Built because something that the object depends on has changed,
	// rather than because somebody modified the object.
	Outdated func() bool
	// Updated is called after an outdated object has been written.
	Updated func()
}

// Ensure creates or repairs one object. If that is not possible now, it returns the obstacle.
func Ensure(ctx context.Context, c *setup.Clusters, s *v1alpha1.Sandbox, p *Part) (_ lifecycle.Obstacle, err error) {
	ctx, span := spans.StartApply(ctx, p.Kind, p.Built.GetName())
	defer func() { span.End(err) }()
	key := client.ObjectKeyFromObject(p.Built)
	err = c.Host.Get(ctx, key, p.Live)
	if apierrors.IsNotFound(err) {
		var created bool
		var obstacle lifecycle.Obstacle
		if created, obstacle, err = p.create(ctx, c, s); created || obstacle.Exists() {
			return obstacle, err
		}
	}
	if err != nil {
		return lifecycle.Obstacle{}, fmt.Errorf("applying %s %s: %w", p.Kind, key, err)
	}
	if obstacle, err := CheckOwner(ctx, c, s, p.Kind, p.Live); err != nil || obstacle.Exists() {
		return obstacle, err
	}
	if p.Same() {
		return lifecycle.Obstacle{}, nil
	}
	if p.Refresh != nil {
		if err := p.Refresh(ctx); err != nil || p.Same() {
			return lifecycle.Obstacle{}, err // the object is right, and the cache lagged behind
		}
	}
	return p.repair(ctx, c, s)
}

// CheckOwner returns an obstacle if an existing object does not belong to the Sandbox, or is being deleted. Objects of
// an earlier Sandbox of the same name are deleted, the NetworkPolicy last.
func CheckOwner(ctx context.Context, c *setup.Clusters, s *v1alpha1.Sandbox, kind string,
	live client.Object) (lifecycle.Obstacle, error) {
	name := fmt.Sprintf("%s %s/%s", kind, live.GetNamespace(), live.GetName())
	switch owner := hostobjects.OwnerOf(s, live); {
	case owner == hostobjects.Foreign:
		return lifecycle.NameTaken(name), nil
	case live.GetDeletionTimestamp() != nil:
		return lifecycle.BeingDeleted(name), nil
	case owner == hostobjects.Own:
		return lifecycle.Obstacle{}, nil
	}
	if err := c.Confirm(ctx); err != nil {
		return lifecycle.Obstacle{}, fmt.Errorf("confirming that the earlier Sandbox of %s no longer exists: %w", name, err)
	}
	gone, err := DeleteAllButPolicy(ctx, c.Host, client.ObjectKeyFromObject(s), s.UID)
	if err == nil && gone {
		err = Delete(ctx, c.Host, live)
	}
	return lifecycle.BeingDeleted(name), err
}

// create creates an object that is not in the cache. If it exists all the same, create reads it and returns false.
func (p *Part) create(ctx context.Context, c *setup.Clusters, s *v1alpha1.Sandbox) (bool, lifecycle.Obstacle, error) {
	if p.Refresh != nil {
		if err := p.Refresh(ctx); err != nil {
			return false, lifecycle.Obstacle{}, err
		}
	}
	created, obstacle, err := CreateOrRead(ctx, c.Host, p.Kind, p.Built, p.Live)
	if created {
		p.Live = p.Built // the response was decoded into it
		if s.Status.ReadyAt != nil && !p.MayBeMissing {
			RecordRepaired(c, s, p.Kind, p.Live, "had been deleted and was created again")
		}
	}
	return created, obstacle, err
}

// CreateOrRead creates an object that is not in the cache, and reports whether it did. If the object exists all the
// same, it is read into live: the cache lags behind, or the object lacks the label that the cache selects.
func CreateOrRead(ctx context.Context, host setup.Cluster, kind string,
	built, live client.Object) (bool, lifecycle.Obstacle, error) {
	err := host.Create(ctx, built)
	if err == nil {
		klog.FromContext(ctx).V(2).Info("Created", "kind", kind, "object", klog.KObj(built))
		return true, lifecycle.Obstacle{}, nil
	}
	if !apierrors.IsAlreadyExists(err) {
		obstacle, err := Refusal(err)
		return false, obstacle, err
	}
	return false, lifecycle.Obstacle{}, step.AsChanged(host.Live.Get(ctx, client.ObjectKeyFromObject(built), live))
}

// repair changes the Sandbox's own object back to what was built.
func (p *Part) repair(ctx context.Context, c *setup.Clusters, s *v1alpha1.Sandbox) (lifecycle.Obstacle, error) {
	outdated := p.Outdated != nil && p.Outdated()
	before := p.Live.DeepCopyObject().(client.Object)
	labels := map[string]string{}
	maps.Copy(labels, p.Live.GetLabels())
	maps.Copy(labels, p.Built.GetLabels())
	p.Live.SetLabels(labels)
	p.Restore()
	switch err := c.Host.Patch(ctx, p.Live, step.LockedPatch(before)); {
	case err != nil:
		return Refusal(step.AsChanged(err))
	case p.Live.GetResourceVersion() == before.GetResourceVersion(): // a webhook reverts the change each time
	case !outdated:
		RecordRepaired(c, s, p.Kind, p.Live, "was modified and has been restored")
	case p.Updated != nil:
		p.Updated()
	}
	return lifecycle.Obstacle{}, nil
}

// Refusal returns the obstacle if the API server has refused a write, and any other error as it is.
func Refusal(err error) (lifecycle.Obstacle, error) {
	status := apierrors.APIStatus(nil)
	switch {
	case !errors.As(err, &status):
		return lifecycle.Obstacle{}, err
	case apierrors.IsInvalid(err) && namesField(status.Status()):
		return lifecycle.Rejected(status.Status().Message), nil
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err), apierrors.IsBadRequest(err), apierrors.IsInternalError(err):
		// A quota, an admission policy or a webhook has refused it, or a webhook does not answer.
		return lifecycle.Refused(status.Status().Message), nil
	}
	return lifecycle.Obstacle{}, err
}

// namesField reports whether the API server's own validation refused the object, which is final. An admission policy
// may be changed, and its refusals name no field.
func namesField(status metav1.Status) bool {
	return status.Details != nil &&
		slices.ContainsFunc(status.Details.Causes, func(cause metav1.StatusCause) bool { return cause.Field != "" })
}

const reasonRepaired = "Repaired"

// RecordRepaired records an Event that one of a sandbox's objects had been changed or deleted.
func RecordRepaired(c *setup.Clusters, s *v1alpha1.Sandbox, kind string, object client.Object, what string) {
	related := &corev1.ObjectReference{
		Kind: kind, Namespace: object.GetNamespace(), Name: object.GetName(), UID: object.GetUID(),
	}
	if gvk, err := c.Host.GroupVersionKindFor(object); err == nil {
		related.APIVersion = gvk.GroupVersion().String()
	}
	c.Events.Record(setup.Event{
		Regarding: setup.BoundClaimRef(s), Related: related, Type: corev1.EventTypeWarning,
		Reason: reasonRepaired, Action: setup.ActionRepair, Note: fmt.Sprintf("%s %s %s", kind, object.GetName(), what),
	})
}
