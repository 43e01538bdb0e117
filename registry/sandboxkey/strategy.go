// Package sandboxkey is the registry of SandboxKeys, and verifies the keys that they record. It never sees a key before its first use.
package sandboxkey

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

type strategy struct {
	runtime.ObjectTyper
	restutil.WithStatus
}

// PrepareForCreate keeps the status, which beginCreate has just replaced.
func (strategy) PrepareForCreate(context.Context, runtime.Object) {}

func (strategy) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	return validation.ValidateSandboxKey(obj.(*sandbox.SandboxKey))
}

func (strategy) PrepareForUpdate(_ context.Context, obj, old runtime.Object) {
	obj.(*sandbox.SandboxKey).Status = old.(*sandbox.SandboxKey).Status
}

func (strategy) ValidateUpdate(_ context.Context, obj, old runtime.Object) field.ErrorList {
	return validation.ValidateSandboxKeyUpdate(obj.(*sandbox.SandboxKey), old.(*sandbox.SandboxKey))
}

func (strategy) AllowUnconditionalUpdate(context.Context) bool { return true }
