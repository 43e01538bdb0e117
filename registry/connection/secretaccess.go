package connection

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

// secretAccess requires that whoever writes a Connection's spec may get each Secret that it names. That holds for every change, because whoever may change
// the hosts could have the credential sent to a host of their own.
type secretAccess struct{ authorizer authorizer.Authorizer }

func (s secretAccess) beginCreate(ctx context.Context, obj runtime.Object, _ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	return func(context.Context, bool) {}, s.review(ctx, obj.(*sandbox.Connection))
}

func (s secretAccess) beginUpdate(ctx context.Context, obj, old runtime.Object, _ *metav1.UpdateOptions) (genericregistry.FinishFunc, error) {
	if !specChanged(obj, old) {
		return func(context.Context, bool) {}, nil
	}
	return s.beginCreate(ctx, obj, nil)
}

func (s secretAccess) review(ctx context.Context, c *sandbox.Connection) error {
	review, credentials := access.Review{Authorizer: s.authorizer, Resource: sandbox.Resource("connections"), Name: c.Name}, c.Spec.Credentials
	for _, credential := range credentials[:min(len(credentials), validation.MaxCredentials)] { // with more, it is refused as invalid
		if err := review.RequireGet(ctx, "Secret", credential.SecretRef.Name, "credentials"); err != nil {
			return err
		}
	}
	return nil
}
