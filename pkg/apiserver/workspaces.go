package apiserver

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/neighbours"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/scheme"
	"github.com/altairalabs/omnia-sandboxes/registry/projectversion"
	"github.com/altairalabs/omnia-sandboxes/registry/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/workspacedirectory"
)

// newWorkspaces builds the registries of workspaces, and what else claims need for their mounts.
func (c *Config) newWorkspaces(getter generic.RESTOptionsGetter, boxes *sandbox.Storage,
	in projectversion.Surroundings) (out sandboxclaim.Workspaces, err error) {
	out.Sandboxes, out.Users = boxes.Find, delegation.New(c.Workspaces.Issuer, c.Workspaces.JWKS, clock.RealClock{})
	if out.Roles, err = c.Workspaces.Roles(); err != nil {
		return out, err
	}
	if out.Directories, err = workspacedirectory.New(scheme.Scheme, getter, c.Etcd, c.Workspaces.MaxDirectories); err != nil {
		return out, err
	}
	out.Versions, err = projectversion.New(scheme.Scheme, getter, c.Clock, in)
	return out, err
}

// volumeFacts returns the function that reads what decides about the volume of a request's namespace.
func (c *Config) volumeFacts(reader *neighbours.Reader) func(context.Context) (workspacerules.StorageFacts, error) {
	return func(ctx context.Context) (workspacerules.StorageFacts, error) {
		namespace := request.NamespaceValue(ctx)
		facts := workspacerules.StorageFacts{Namespace: namespace, Provision: c.Workspaces.Provision,
			Scoped: c.Workspaces.ContentScoped}
		workspace, err := reader.Workspace(ctx, namespace)
		if err != nil {
			return facts, err
		}
		if workspace != nil {
			facts.Workspaces.Items = append(facts.Workspaces.Items, *workspace)
		}
		claim, err := c.Host.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, workspacerules.VolumeName(namespace),
			metav1.GetOptions{})
		if err == nil {
			facts.Claim = claim
		}
		return facts, client.IgnoreNotFound(err)
	}
}
