package edit

import (
	"context"
	"fmt"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// Change is a write of one object. Without a patch, it creates or deletes the object.
type Change struct {
	Object  client.Object
	Patch   client.Patch
	Deletes bool
	Done    string
	// Command is what an administrator runs for a change that no role of ours permits.
	Command string
	// Optional means that the other changes are harmless without this one.
	Optional bool
}

func (c Change) apply(ctx context.Context, by client.Client) error {
	object := c.Object.DeepCopyObject().(client.Object)
	switch {
	case c.Deletes:
		return by.Delete(ctx, object)
	case c.Patch != nil:
		return by.Patch(ctx, object, c.Patch)
	}
	return by.Create(ctx, object)
}

// Apply tries all changes as a dry run first, so that a refusal leaves nothing half done.
func Apply(ctx context.Context, to *cluster.Client, streams genericiooptions.IOStreams, changes []Change) error {
	var accepted []Change
	createsNamespace := false
	for _, c := range changes {
		err := c.apply(ctx, client.NewDryRunClient(to.Objects))
		isRefused := apierrors.IsForbidden(err) || apierrors.IsInvalid(err) // an admission policy refuses as Invalid
		switch {
		case err == nil, createsNamespace && apierrors.IsNotFound(err):
			accepted = append(accepted, c)
		case isRefused && c.Optional:
			fmt.Fprintf(streams.ErrOut, "Warning: you may not label %s (%s).\nNo sandbox that needs the label starts "+
				"until an administrator runs:\n  %s\n", Describe(c.Object), terminal.OneLine(err.Error()), c.Command)
		case isRefused && c.Command != "":
			return fmt.Errorf("nothing was changed: %w\nAsk an administrator to run:\n  %s", err, c.Command)
		default:
			return fmt.Errorf("nothing was changed: %w", WithGrant(ctx, to, err))
		}
		if _, isNamespace := c.Object.(*corev1.Namespace); isNamespace && c.Patch == nil {
			createsNamespace = true
		}
	}
	for _, c := range accepted {
		if err := c.apply(ctx, to.Objects); err != nil {
			return fmt.Errorf("%w: run this command again to finish", err)
		}
		fmt.Fprintln(streams.Out, c.Done)
	}
	if len(changes) == 0 {
		fmt.Fprintln(streams.Out, "Nothing had to be changed.")
	}
	return nil
}

// WithGrant adds to a refusal the command that gives the user the permissions for init and allow.
func WithGrant(ctx context.Context, c *cluster.Client, err error) error {
	review := &authenticationv1.SelfSubjectReview{}
	if !apierrors.IsForbidden(err) || c.Objects.Create(ctx, review) != nil {
		return err
	}
	user := review.Status.UserInfo.Username
	quote := func(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }
	binding := "sandbox-setup-" + strings.NewReplacer("/", "-", "%", "-").Replace(user)
	return fmt.Errorf("%w\nIf you lack permissions, an administrator can grant them with:\n  kubectl create "+
		"rolebinding %s -n %s --clusterrole=omnia-sandboxes:setup --user=%s", err, quote(binding), c.Namespace, quote(user))
}
