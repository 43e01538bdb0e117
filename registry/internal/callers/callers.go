// Package callers checks who calls a subresource: for which AgentRuntime they may act (callers.go, runtimes.go), for
// which user (users.go), and what a sandbox's token or link may ask for (confine.go).
package callers

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
)

// Neighbours reads Omnia's objects. It gives NotFound only if a live read confirms it.
type Neighbours interface {
	AgentRuntime(ctx context.Context, namespace, name string) (*omniav1alpha1.AgentRuntime, error)
	// ToolRegistry reads the registry that the runtime refers to. It also gives NotFound if the runtime refers to none.
	ToolRegistry(ctx context.Context, runtime *omniav1alpha1.AgentRuntime) (*omniav1alpha1.ToolRegistry, error)
	// Workspace reads the Workspace that owns a namespace; nil if none does.
	Workspace(ctx context.Context, namespace string) (*omniav1alpha1.Workspace, error)
	// ServiceAccount is the name of the ServiceAccount that the runtime's pods run as.
	ServiceAccount(ctx context.Context, runtime *omniav1alpha1.AgentRuntime) (string, error)
}

// Checker decides for which AgentRuntimes a caller may act. The permission to call acquire is not enough, because every
// ServiceAccount usually has it.
type Checker struct {
	Neighbours Neighbours
	Authorizer authorizer.Authorizer
	Users      *delegation.Verifier
}

// Authorize reads the AgentRuntime if the caller may act for it. If it does not exist, whoever may act for it gets
// NotFound, and everybody else Forbidden.
func (c *Checker) Authorize(ctx context.Context, namespace, runtimeName string) (*omniav1alpha1.AgentRuntime, error) {
	runtime, err := c.AuthorizeEvenIfGone(ctx, namespace, runtimeName)
	if err == nil && runtime == nil {
		return nil, NoSuchRuntime(runtimeName)
	}
	return runtime, err
}

// AuthorizeEvenIfGone reads the AgentRuntime if the caller is its ServiceAccount, or has the verb acquire on it. If it
// does not exist and the caller has that verb, it gives nil and no error.
func (c *Checker) AuthorizeEvenIfGone(ctx context.Context, namespace,
	runtimeName string) (*omniav1alpha1.AgentRuntime, error) {
	caller, ok := request.UserFrom(ctx)
	if !ok {
		return nil, apierrors.NewUnauthorized("the request has no user")
	}
	if confined := access.CallerOf(ctx); !confined.MayActFor(namespace, runtimeName) {
		return nil, apierrors.NewForbidden(omniav1alpha1.Resource("agentruntimes"), runtimeName,
			fmt.Errorf("this key or token is only for AgentRuntime %s/%s", confined.Namespace, confined.Runtime))
	}
	runtime, err := c.Neighbours.AgentRuntime(ctx, namespace, runtimeName)
	switch {
	case apierrors.IsNotFound(err):
		runtime = nil
	case err != nil:
		return nil, fmt.Errorf("reading AgentRuntime %s/%s: %w", namespace, runtimeName, err)
	default:
		own, err := c.Neighbours.ServiceAccount(ctx, runtime)
		if err != nil {
			return nil, fmt.Errorf("finding the ServiceAccount of AgentRuntime %s/%s: %w", namespace, runtimeName, err)
		}
		if serviceaccount.MatchesUsername(namespace, own, caller.GetName()) {
			return runtime, nil
		}
	}
	allowed, err := c.allowed(ctx, caller, "acquire", omniav1alpha1.GroupName, "agentruntimes", namespace, runtimeName)
	if err != nil {
		return nil, err
	}
	if !allowed {
		return nil, apierrors.NewForbidden(omniav1alpha1.Resource("agentruntimes"), runtimeName, fmt.Errorf(
			"%q is not the ServiceAccount of AgentRuntime %s/%s: use that ServiceAccount, or ask for the verb acquire on this agentruntimes.%s object",
			caller.GetName(), namespace, runtimeName, omniav1alpha1.GroupName))
	}
	return runtime, nil
}

// MayActFor is AuthorizeEvenIfGone in the namespace of ctx, for a caller who does not need the runtime.
func (c *Checker) MayActFor(ctx context.Context, runtimeName string) error {
	_, err := c.AuthorizeEvenIfGone(ctx, request.NamespaceValue(ctx), runtimeName)
	return err
}

// Workspace returns the Workspace that owns a namespace, or nil. It refuses an invalid one, in which a grant may have
// lost its expiry.
func (c *Checker) Workspace(ctx context.Context, namespace string) (*omniav1alpha1.Workspace, error) {
	workspace, err := c.Neighbours.Workspace(ctx, namespace)
	if workspace != nil && workspace.Invalid != "" {
		return nil, invalidConfiguration(workspace.Invalid)
	}
	return workspace, err
}

// MayGetClaims says whether the caller may know whether this claim exists.
func (c *Checker) MayGetClaims(ctx context.Context, namespace, name string) (bool, error) {
	caller, ok := request.UserFrom(ctx)
	if !ok {
		return false, nil
	}
	return c.allowed(ctx, caller, "get", sandbox.GroupName, "sandboxclaims", namespace, name)
}

// MayProxy requires the verb create, whatever the request's method is: a WebSocket is a GET, and the right to read must
// not open a shell.
func (c *Checker) MayProxy(ctx context.Context, name string) error {
	caller, ok := request.UserFrom(ctx)
	if !ok {
		return apierrors.NewUnauthorized("the request has no user")
	}
	allowed, err := c.allowed(ctx, caller, "create", sandbox.GroupName, "sandboxclaims/proxy", request.NamespaceValue(ctx), name)
	if err != nil || allowed {
		return err
	}
	return apierrors.NewForbidden(sandbox.Resource("sandboxclaims"), name, fmt.Errorf(
		"%q needs the verb create on sandboxclaims/proxy, for every method: ask for the ClusterRole omnia-sandboxes:operator in this namespace, "+
			"or for omnia-sandboxes:sign-in if you only need to sign in", caller.GetName()))
}

func (c *Checker) allowed(ctx context.Context, caller user.Info, verb, group, resource, namespace,
	name string) (bool, error) {
	parent, subresource, _ := strings.Cut(resource, "/")
	decision, _, err := c.Authorizer.Authorize(ctx, authorizer.AttributesRecord{
		User: caller, Verb: verb, APIGroup: group, APIVersion: "*", Resource: parent, Subresource: subresource, Namespace: namespace, Name: name, ResourceRequest: true,
	})
	if err != nil && decision != authorizer.DecisionAllow {
		return false, apierrors.NewInternalError(fmt.Errorf("checking whether %s may %s %s %s/%s: %w", caller.GetName(), verb, resource, namespace, name, err))
	}
	return decision == authorizer.DecisionAllow, nil
}
