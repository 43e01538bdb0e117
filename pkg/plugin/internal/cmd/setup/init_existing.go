package setup

import (
	"context"
	"fmt"

	"github.com/spf13/pflag"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// impliedOptions are the fields of a class that have no flag, and that init sets only in a new one.
type impliedOptions struct {
	Hostname                      string
	RemoveStaleLocks, GitBaseline bool
}

// followExisting keeps init from changing how the sandboxes of an existing class behave.
func (o *initOptions) followExisting(ctx context.Context, flags *pflag.FlagSet) error {
	class := &v1alpha1.SandboxClass{}
	err := o.cluster.Get(ctx, o.Name+"-shell", class)
	if o.apply && client.IgnoreNotFound(err) != nil { // printing needs no cluster
		return fmt.Errorf("looking for an existing class: %w", err)
	}
	if !flags.Changed(transparentFlag) {
		o.followExistingNetwork(ctx, ptr.Deref(class.Spec.TransparentNetwork, true))
	}
	if !o.FullRoot && !o.Snapshots && !o.HasWorkspace() {
		return nil
	}
	if o.Evaluations && o.GatewayOnly && !flags.Changed("groups") {
		o.Allowed.Groups = err != nil || ptr.Deref(class.Spec.AllowedSettings, v1alpha1.AllowedSettings{}).Groups
	}
	if err == nil {
		tools := ptr.Deref(class.Spec.ToolServer, v1alpha1.ToolServer{})
		o.impliedOptions = impliedOptions{class.Spec.Hostname, ptr.Deref(tools.RemoveStaleLocks, false), ptr.Deref(tools.GitBaseline, false)}
		return o.checkNoConversion(class)
	}
	o.impliedOptions = impliedOptions{RemoveStaleLocks: o.Snapshots, GitBaseline: o.TargetPath() != ""}
	if o.Snapshots || o.HasWorkspace() { // their files outlive a pod
		o.Hostname = "sandbox"
	}
	return nil
}

// followExistingNetwork makes a new Connection to all public hosts as transparent as its class.
func (o *initOptions) followExistingNetwork(ctx context.Context, transparent bool) {
	o.access.transparent = transparent
	for _, c := range o.Connections {
		if !c.Spec.AllPublicHosts {
			continue
		}
		c.Spec.Transparent = transparent
		existing := &v1alpha1.Connection{}
		if o.cluster.Get(ctx, c.Name, existing) == nil {
			c.Spec.Transparent = existing.Spec.Transparent
		}
	}
}

// checkNoConversion refuses to give full root, snapshots or a workspace to an existing class, whose users rely on its
// restrictions and its files.
func (o *initOptions) checkNoConversion(class *v1alpha1.SandboxClass) error {
	const refusal = "SandboxClass %s exists without %s, and init does not convert a class: " +
		"choose another --name, or delete that class first"
	switch {
	case o.Evaluations && !class.Spec.Evaluations:
		return fmt.Errorf(refusal, class.Name, "evaluations")
	case o.FullRoot && !class.Spec.FullRoot:
		return fmt.Errorf(refusal, class.Name, "full root")
	case o.Snapshots && !class.Spec.HasSnapshots():
		return fmt.Errorf(refusal, class.Name, "snapshots")
	case o.Work && class.Spec.Projects == nil:
		return fmt.Errorf(refusal, class.Name, "projects")
	case o.Project != "" && (class.Spec.Filesystem == nil || class.Spec.Filesystem.Workspace == nil):
		return fmt.Errorf(refusal, class.Name, "a workspace")
	}
	return nil
}
