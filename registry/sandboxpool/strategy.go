// Package sandboxpool is the registry of SandboxPools. It refuses to create the Sandboxes of a pool: the capacity controller does that.
package sandboxpool

import (
	"context"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

type strategy struct {
	rest.DeclarativeValidation // checks the +k8s tags of v1alpha1, besides Validate and ValidateUpdate
	restutil.WithStatus
}

// PrepareForCreate clears the status, except for the selector, which a HorizontalPodAutoscaler needs from the start.
func (strategy) PrepareForCreate(_ context.Context, obj runtime.Object) {
	pool := obj.(*sandbox.SandboxPool)
	pool.Generation = 1
	pool.Status = sandbox.SandboxPoolStatus{Selector: v1alpha1.LabelPool + "=" + pool.Name}
}

func (strategy) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	return validation.ValidateSandboxPool(obj.(*sandbox.SandboxPool))
}

// PrepareForUpdate keeps the status, and increments the generation if the spec changes.
func (strategy) PrepareForUpdate(_ context.Context, obj, old runtime.Object) {
	pool, before := obj.(*sandbox.SandboxPool), old.(*sandbox.SandboxPool)
	pool.Status = before.Status
	pool.Generation = before.Generation
	if !apiequality.Semantic.DeepEqual(pool.Spec, before.Spec) {
		pool.Generation++
	}
}

func (strategy) ValidateUpdate(_ context.Context, obj, old runtime.Object) field.ErrorList {
	return validation.ValidateSandboxPoolUpdate(obj.(*sandbox.SandboxPool), old.(*sandbox.SandboxPool))
}

func (strategy) AllowUnconditionalUpdate(context.Context) bool { return true }

// selectable returns the fields for selectors, besides the name and the namespace.
func selectable(pool *sandbox.SandboxPool) fields.Set {
	return fields.Set{"spec.agentRuntimeRef.name": pool.Spec.AgentRuntimeRef.Name, "spec.sandbox": pool.Spec.Sandbox}
}
