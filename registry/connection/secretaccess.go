package connection

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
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
	writer, _ := request.UserFrom(ctx)
	namespace, credentials := request.NamespaceValue(ctx), c.Spec.Credentials
	for _, credential := range credentials[:min(len(credentials), validation.MaxCredentials)] { // with more, it is refused as invalid
		name := credential.SecretRef.Name
		decision, _, err := s.authorizer.Authorize(ctx, authorizer.AttributesRecord{
			User: writer, Verb: "get", ResourceRequest: true, APIVersion: "v1", Resource: "secrets", Namespace: namespace, Name: name,
		})
		switch {
		case decision == authorizer.DecisionAllow:
		case err != nil:
			return apierrors.NewInternalError(fmt.Errorf("asking whether you may get Secret %s/%s: %w", namespace, name, err))
		default:
			return apierrors.NewForbidden(sandbox.Resource("connections"), c.Name,
				fmt.Errorf("you may not get Secret %s/%s: ask for get on it, or leave credentials out", namespace, name))
		}
	}
	return nil
}
