// Package sandbox is the registry of Sandboxes, which only the server itself creates and writes. It refuses to create the pod and the other
// objects of a Sandbox: the controllers do that.
package sandbox

import (
	"context"
	"errors"
	"slices"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

type strategy struct {
	rest.DeclarativeValidation // checks the +k8s tags of v1alpha1, besides Validate and ValidateUpdate
	restutil.WithStatus
	clock clock.PassiveClock
}

// PrepareForCreate sets the finalizer and the first status, which already names the pod that will be created.
func (s strategy) PrepareForCreate(_ context.Context, obj runtime.Object) {
	box := obj.(*sandbox.Sandbox)
	box.Generation = 1
	box.ManagedFields = nil // so later writes track none either: the server alone writes spec and status, and each write and watch event would carry them
	if !slices.Contains(box.Finalizers, v1alpha1.FinalizerHost) {
		box.Finalizers = append(box.Finalizers, v1alpha1.FinalizerHost)
	}
	box.Status = sandbox.SandboxStatus{
		Phase: sandbox.SandboxPending, PodName: sandboxpod.PodName(box.Name, 0),
		Conditions: []metav1.Condition{{
			Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, ObservedGeneration: box.Generation,
			LastTransitionTime: metav1.Time{Time: s.clock.Now()}, Reason: v1alpha1.ReasonCreating, Message: lifecycle.CreatingMessage,
		}},
	}
}

func (strategy) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	return validation.ValidateSandbox(obj.(*sandbox.Sandbox))
}

// PrepareForUpdate keeps the status, and increments the generation if the spec changes. No condition depends on who has the Sandbox, so those that were
// up to date stay so when it is bound. That saves each warm acquire a second write.
func (s strategy) PrepareForUpdate(_ context.Context, obj, old runtime.Object) {
	box, before := obj.(*sandbox.Sandbox), old.(*sandbox.Sandbox)
	box.Status = before.Status
	box.Generation = before.Generation
	unbound := box.Spec
	unbound.ClaimRef = before.Spec.ClaimRef
	switch {
	case box.Spec.Reuses != before.Spec.Reuses, box.Spec.Class.Image != before.Spec.Class.Image:
		// In the same write, so that it is never Ready with an earlier container.
		box.Generation++
		freed := versioned(box).DeepCopy()
		lifecycle.BeginCleaning(freed, s.clock.Now())
		*box = *restutil.Convert(freed, v1alpha1.Convert_v1alpha1_Sandbox_To_sandbox_Sandbox)
	case !apiequality.Semantic.DeepEqual(unbound, before.Spec):
		box.Generation++
	case !ptr.Equal(box.Spec.ClaimRef, before.Spec.ClaimRef):
		box.Generation++
		box.Status.Conditions = slices.Clone(before.Status.Conditions)
		for i := range box.Status.Conditions {
			if condition := &box.Status.Conditions[i]; condition.ObservedGeneration == before.Generation {
				condition.ObservedGeneration = box.Generation
			}
		}
	}
}

func (strategy) ValidateUpdate(_ context.Context, obj, old runtime.Object) field.ErrorList {
	return validation.ValidateSandboxUpdate(obj.(*sandbox.Sandbox), old.(*sandbox.Sandbox))
}

func beginCreate(ctx context.Context, obj runtime.Object, _ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	if !access.IsByServer(ctx) {
		return nil, onlyByServer(obj.(*sandbox.Sandbox).Name, "only the server can create Sandboxes: acquire one through sandboxclaims/-/acquire")
	}
	return func(context.Context, bool) {}, nil
}

// beginUpdate lets others change the labels, annotations and finalizers, but not the spec.
func beginUpdate(ctx context.Context, obj, old runtime.Object, _ *metav1.UpdateOptions) (genericregistry.FinishFunc, error) {
	box, before := obj.(*sandbox.Sandbox), old.(*sandbox.Sandbox)
	if !access.IsByServer(ctx) && !apiequality.Semantic.DeepEqual(box.Spec, before.Spec) {
		return nil, onlyByServer(box.Name, "only the server can write a Sandbox's spec: change its class, then delete the Sandbox, and its claim gets a new one")
	}
	return func(context.Context, bool) {}, nil
}

func beginStatusUpdate(ctx context.Context, obj, old runtime.Object, _ *metav1.UpdateOptions) (genericregistry.FinishFunc, error) {
	box, before := obj.(*sandbox.Sandbox), old.(*sandbox.Sandbox)
	if !access.IsByServer(ctx) && !apiequality.Semantic.DeepEqual(box.Status, before.Status) {
		return nil, onlyByServer(box.Name, "only the server can write a Sandbox's status")
	}
	return func(context.Context, bool) {}, nil
}

func onlyByServer(name, why string) error {
	return apierrors.NewForbidden(sandbox.Resource("sandboxes"), name, errors.New(why))
}

// selectable returns the fields for selectors, besides the name and the namespace.
func selectable(box *sandbox.Sandbox) fields.Set {
	return fields.Set{
		"spec.agentRuntimeRef.name": runtimeName(box),
		"spec.claimRef.name":        claimName(box),
		"spec.egress.proxy":         ptr.Deref(box.Spec.Egress, sandbox.SandboxEgress{}).Proxy,
		"status.phase":              string(box.Status.Phase),
	}
}

func runtimeName(box *sandbox.Sandbox) string {
	return ptr.Deref(box.Spec.AgentRuntimeRef, sandbox.AgentRuntimeReference{}).Name
}

func claimName(box *sandbox.Sandbox) string {
	return ptr.Deref(box.Spec.ClaimRef, sandbox.ClaimReference{}).Name
}
