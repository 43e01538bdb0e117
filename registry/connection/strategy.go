// Package connection is the registry of Connections. It refuses to read their Secrets: it only asks whether the writer may.
package connection

import (
	"context"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/kstatus"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

type strategy struct {
	rest.DeclarativeValidation // checks the +k8s tags of v1alpha1, besides Validate and ValidateUpdate
	restutil.WithStatus
	clock clock.PassiveClock
}

func (s strategy) PrepareForCreate(_ context.Context, obj runtime.Object) {
	c := obj.(*sandbox.Connection)
	c.Status = sandbox.ConnectionStatus{}
	s.beginGeneration(c, 1)
}

// PrepareForUpdate keeps the status, unless the spec changes: what a proxy has reported may then no longer be true.
func (s strategy) PrepareForUpdate(_ context.Context, obj, old runtime.Object) {
	c, before := obj.(*sandbox.Connection), old.(*sandbox.Connection)
	c.Status, c.Generation = before.Status, before.Generation
	if specChanged(obj, old) {
		s.beginGeneration(c, before.Generation+1)
	}
}

func specChanged(obj, old runtime.Object) bool {
	return !apiequality.Semantic.DeepEqual(obj.(*sandbox.Connection).Spec, old.(*sandbox.Connection).Spec)
}

func (s strategy) beginGeneration(c *sandbox.Connection, generation int64) {
	c.Generation = generation
	versioned := restutil.Convert(c, v1alpha1.Convert_sandbox_Connection_To_v1alpha1_Connection)
	kstatus.ResetConnection(versioned, s.clock.Now())
	c.Status = sandbox.ConnectionStatus(versioned.Status)
}

func (strategy) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	return validation.ValidateConnection(obj.(*sandbox.Connection))
}

func (strategy) ValidateUpdate(_ context.Context, obj, old runtime.Object) field.ErrorList {
	return validation.ValidateConnectionUpdate(obj.(*sandbox.Connection), old.(*sandbox.Connection))
}
