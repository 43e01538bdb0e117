// Package toolregistry sets the condition SandboxesValid of ToolRegistries. It says whether their sandboxes can work with the classes that they name.
// The package writes nothing else of a ToolRegistry, which belongs to Omnia. The condition blocks no acquire, which checks the class itself.
package toolregistry

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/lookup"
)

// Reconciler updates the condition of ToolRegistries.
type Reconciler struct{ setup.Clusters }

var _ reconcile.Reconciler = &Reconciler{}

// Reconcile updates the condition of one ToolRegistry.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	registry := &omniav1alpha1.ToolRegistry{}
	err := r.Host.Get(ctx, request.NamespacedName, registry)
	switch {
	case apierrors.IsNotFound(err), err == nil && registry.DeletionTimestamp != nil:
		return reconcile.Result{}, nil
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("reading ToolRegistry %s: %w", request, err)
	}
	classes, err := r.classes(ctx, registry)
	if err != nil {
		return reconcile.Result{}, err
	}
	before := registry.DeepCopy()
	if !r.report(registry, classes) {
		return reconcile.Result{}, nil
	}
	// The patch replaces the whole list of conditions. The optimistic lock makes sure that it removes nobody else's.
	err = r.Host.Status().Patch(ctx, registry, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	switch {
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return reconcile.Result{RequeueAfter: setup.Soon}, nil // or sooner, when the cache has the change
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("writing the status of ToolRegistry %s: %w", request, err)
	}
	r.recordEvent(before, registry)
	return reconcile.Result{}, nil
}

// report sets or removes the condition. It says whether the registry's status changed.
func (r *Reconciler) report(registry *omniav1alpha1.ToolRegistry, classes map[v1alpha1.ClassReference]*v1alpha1.SandboxClassSpec) bool {
	conditions := &registry.Status.Conditions
	condition, applies := sandboxspec.SandboxesValid(sandboxspec.Registry{ToolRegistry: registry, Classes: classes})
	if !applies {
		return apimeta.RemoveStatusCondition(conditions, omniav1alpha1.ConditionSandboxesValid)
	}
	condition.LastTransitionTime = metav1.Time{Time: r.Clock.Now()} // only used if the condition's status changes
	return apimeta.SetStatusCondition(conditions, condition)
}

// classes reads the classes that the registry names.
func (r *Reconciler) classes(ctx context.Context, registry *omniav1alpha1.ToolRegistry) (map[v1alpha1.ClassReference]*v1alpha1.SandboxClassSpec, error) {
	read := map[v1alpha1.ClassReference]*v1alpha1.SandboxClassSpec{}
	for _, sandbox := range registry.Spec.Sandboxes {
		ref := sandboxspec.ClassOf(sandbox)
		if _, known := read[ref]; known {
			continue
		}
		class, err := lookup.Class(ctx, r.Clusters, registry.Namespace, ref)
		if err != nil {
			return nil, err
		}
		read[ref] = class
	}
	return read, nil
}

// recordEvent records an Event when the condition becomes False, and when it is True again.
func (r *Reconciler) recordEvent(before, after *omniav1alpha1.ToolRegistry) {
	condition := apimeta.FindStatusCondition(after.Status.Conditions, omniav1alpha1.ConditionSandboxesValid)
	wasFalse := apimeta.IsStatusConditionFalse(before.Status.Conditions, omniav1alpha1.ConditionSandboxesValid)
	if condition == nil || wasFalse == (condition.Status == metav1.ConditionFalse) {
		return
	}
	kind := corev1.EventTypeWarning
	if wasFalse {
		kind = corev1.EventTypeNormal
	}
	r.Events.Record(setup.Event{
		Regarding: &corev1.ObjectReference{
			APIVersion: omniav1alpha1.SchemeGroupVersion.String(), Kind: "ToolRegistry", Namespace: after.Namespace, Name: after.Name, UID: after.UID,
		},
		Type: kind, Reason: condition.Reason, Action: setup.ActionReconcile, Note: condition.Message,
	})
}
