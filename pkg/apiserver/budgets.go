package apiserver

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/budget"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
)

// ordinaryMetadata is how much of an object's metadata is not charged, so that ordinary writes need no list.
const ordinaryMetadata = 16 << 10

// budgets is the admission plugin that limits what no registry does: the classes and Connections of a namespace, and
// the metadata of every other namespaced kind.
type budgets struct {
	pace *budget.Pace
	// resources is set before the server starts.
	resources map[string]rest.Storage
}

var _ admission.ValidationInterface = &budgets{}

// charge returns how much of an object counts against the budget of its kind.
func charge(object runtime.Object) int {
	switch object := object.(type) {
	case *sandbox.SandboxClass, *sandbox.Connection:
		return budget.Size(object)
	case *sandbox.AgentSession:
		return 0 // its registry's budget includes the metadata
	case metav1.ObjectMetaAccessor:
		return max(budget.Size(object.GetObjectMeta())-ordinaryMetadata, 0)
	}
	return 0
}

func (*budgets) Handles(operation admission.Operation) bool {
	return operation == admission.Create || operation == admission.Update
}

// Validate admits an object that does not grow even in a full namespace, so that it can always be cleaned up.
func (b *budgets) Validate(ctx context.Context, write admission.Attributes, _ admission.ObjectInterfaces) error {
	if access.IsByServer(ctx) || write.GetNamespace() == "" || write.GetSubresource() != "" {
		return nil
	}
	size := charge(write.GetObject())
	if size == 0 {
		return nil
	}
	if growth := size - charge(write.GetOldObject()); growth > 0 {
		resource := write.GetResource().Resource
		used, err := b.used(ctx, resource)
		if err != nil {
			return fmt.Errorf("measuring the namespace's %s: %w", resource, err)
		}
		if used+growth > budget.PerKind {
			return admission.NewForbidden(write, fmt.Errorf("the %s of a namespace may take %d MiB: delete some, or "+
				"remove their large annotations and labels", resource, budget.PerKind>>20))
		}
	}
	if write.IsDryRun() {
		return nil
	}
	return b.pace.Take(write.GetNamespace(), size)
}

func (b *budgets) used(ctx context.Context, resource string) (total int, _ error) {
	all, err := b.resources[resource].(rest.Lister).List(ctx, &internalversion.ListOptions{ResourceVersion: txn.FromCache})
	if err != nil {
		return 0, err
	}
	err = meta.EachListItem(all, func(object runtime.Object) error {
		total += charge(object)
		return nil
	})
	return total, err
}
