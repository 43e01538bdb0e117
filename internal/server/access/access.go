// Package access says whether a request is the server's own, and asks whether any other writer of an object has a further right, because the server will act
// on what the object names. It never reads that itself.
package access

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

type byServerKey struct{}

// ByServer marks a request as the server's own. A user name would not be enough, because it can be impersonated.
func ByServer(ctx context.Context) context.Context {
	return context.WithValue(ctx, byServerKey{}, true)
}

// ForResource returns the context for using one of our resources during a request for another, in the same namespace.
func ForResource(ctx context.Context, resource schema.GroupResource) context.Context {
	return request.WithRequestInfo(ctx, &request.RequestInfo{
		IsResourceRequest: true, APIGroup: resource.Group, APIVersion: v1alpha1.SchemeGroupVersion.Version,
		Resource: resource.Resource, Namespace: request.NamespaceValue(ctx),
	})
}

// IsByServer says whether ByServer marked the request.
func IsByServer(ctx context.Context) bool { return ctx.Value(byServerKey{}) != nil }

// Review asks on behalf of a write of one object.
type Review struct {
	Authorizer authorizer.Authorizer
	Resource   schema.GroupResource
	Name       string
}

// Require answers 403 with this message, unless the caller may do verb on the named object in the request's namespace. The
// resource may name a subresource, as in sandboxclaims/sync.
func (r Review) Require(ctx context.Context, verb string, resource schema.GroupResource, name, message string) error {
	caller, _ := request.UserFrom(ctx)
	parent, subresource, _ := strings.Cut(resource.Resource, "/")
	decision, _, err := r.Authorizer.Authorize(ctx, authorizer.AttributesRecord{
		User: caller, Verb: verb, ResourceRequest: true, APIGroup: resource.Group, APIVersion: "*", Resource: parent, Subresource: subresource,
		Namespace: request.NamespaceValue(ctx), Name: name,
	})
	switch {
	case decision == authorizer.DecisionAllow:
		return nil
	case err != nil:
		return apierrors.NewInternalError(fmt.Errorf("asking whether you may %s %s/%s: %w", verb, resource, name, err))
	}
	return apierrors.NewForbidden(r.Resource, r.Name, errors.New(message))
}

// RequireGet requires get on the Secret or the ConfigMap that a field names.
func (r Review) RequireGet(ctx context.Context, kind, name, field string) error {
	return r.Require(ctx, "get", schema.GroupResource{Resource: strings.ToLower(kind) + "s"}, name,
		fmt.Sprintf("you may not get %s %s/%s: ask for permission to get it, or omit %s", kind, request.NamespaceValue(ctx), name, field))
}
