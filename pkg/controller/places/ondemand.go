package places

import (
	"context"
	"errors"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/classes"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/volumes"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// onDemand reads what only some decisions need, when pkg/lifecycle asks for it. After an error, the decisions are not used.
type onDemand struct {
	setup.Clusters
	ctx       context.Context // of the reconcile
	namespace string
	classes   map[v1alpha1.ClassReference]*v1alpha1.SandboxClassSpec
	err       error
}

func (d *onDemand) class(ref v1alpha1.ClassReference) *v1alpha1.SandboxClassSpec {
	if _, known := d.classes[ref]; !known && d.err == nil {
		d.classes[ref], d.err = classes.Read(d.ctx, d.Clusters, d.namespace, ref)
	}
	return d.classes[ref]
}

func (d *onDemand) storage() lifecycle.Storage {
	storage, err := volumes.Ensure(d.ctx, d.Clusters, d.namespace)
	d.err = errors.Join(d.err, err)
	return storage
}

func (d *onDemand) claims() []v1alpha1.SandboxClaim {
	var claims v1alpha1.SandboxClaimList
	if err := d.Own.List(d.ctx, &claims, client.InNamespace(d.namespace), client.UnsafeDisableDeepCopy); err != nil {
		d.err = errors.Join(d.err, fmt.Errorf("listing the claims of namespace %s: %w", d.namespace, err))
	}
	return claims.Items
}
