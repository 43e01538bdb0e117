// Package sandboxspec turns a class and a request into the spec of a Sandbox, or says why the class refuses the request.
package sandboxspec

import (
	"cmp"
	"fmt"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/buildrules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// Request is what a claim or a pool asks of a class.
type Request struct {
	Namespace   string
	Runtime     *v1alpha1.AgentRuntimeReference
	Sandbox     string // its name in the ToolRegistry
	ClassRef    v1alpha1.ClassReference
	Mount       v1alpha1.SandboxMount
	TargetPath  string
	Connections []v1alpha1.ConnectionBinding
	Settings    v1alpha1.SandboxSettings // without variables, which are in no Sandbox's spec
	ForBuild    bool
}

// RequestOf returns a claim's request.
func RequestOf(claim *v1alpha1.SandboxClaim) Request {
	spec := &claim.Spec
	mount := spec.Mounted()
	if mount.Role == v1alpha1.MountRoleSession {
		mount.Path = mounts.SessionPath(claim.Name)
	}
	return Request{
		Namespace: claim.Namespace,
		Runtime:   spec.AgentRuntimeRef, Sandbox: lifecycle.SandboxOf(spec.Handle), ClassRef: spec.ClassRef,
		Mount: mount, TargetPath: spec.TargetPath, Connections: spec.Connections, Settings: lifecycle.CurrentSettings(claim),
		ForBuild: buildrules.BuildOfSession(spec.SessionID) != "",
	}
}

// Environment is what the namespace and the server contribute to a Sandbox's spec.
type Environment struct {
	Connections connections.Finder
	Sessions    connections.Sessions
	Seal        keys.Seal
	// FullRootRefusal is what that function returns for the namespace. It matters only for a class with fullRoot.
	FullRootRefusal string
	// Projects matter only for a request that NeedsProjects.
	Projects workspacerules.Projects

	// Acquire leaves the rest empty. It only looks for a free Sandbox, and Fits does not need them.
	ToolsImage string
	Volume     v1alpha1.WorkspaceVolume
	Limits     task.Limits
}

// Resolve returns the spec of the Sandbox for a request, or nil and the verdict that refuses the request. Acquire, the
// controller and pools all get their specs here, and a claim gets a free Sandbox only if that Fits the result. So a
// setting that changes the pod is applied here, to the spec. The class is shared with a cache, and must not be changed.
func Resolve(class *v1alpha1.SandboxClassSpec, request Request, env Environment) (*v1alpha1.SandboxSpec, lifecycle.Verdict) {
	if class.FullRoot && env.FullRootRefusal != "" {
		return nil, lifecycle.Failed(v1alpha1.ReasonFullRootNotAllowed, env.FullRootRefusal)
	}
	if why := notPermitted(class, request); why != "" {
		return nil, lifecycle.Failed(v1alpha1.ReasonSettingNotPermitted, why)
	}
	class = WithSettings(withPossibleNetwork(class, request, env.Connections), request.Settings)
	// A build names no volumes. Its steps would change one, and its template would lack what they write there.
	if request.ForBuild && len(request.Settings.Volumes) == 0 {
		class.Volumes = nil
	}
	spec := baseSpec(class, request, env)
	spec.Class.Hostname = cmp.Or(class.Hostname, defaultHostname(spec, request))
	if why := env.Projects.ApplyTo(spec.Workspace); why != "" {
		return nil, lifecycle.Failed(v1alpha1.ReasonProjectProtected, why)
	}
	var refusal *connections.Refusal
	if spec.Egress, refusal = egressFor(class, request, env); refusal != nil {
		return nil, lifecycle.Failed(string(refusal.Reason), refusal.Message)
	}
	if request.Settings.Group != nil && spec.Egress != nil && len(spec.Egress.Sessions) > 0 {
		return nil, lifecycle.Failed(v1alpha1.ReasonSettingNotPermitted, "a sandbox with a browser session or a perUser "+
			"Connection cannot join a group: create this member without network, or use another class")
	}
	if request.Settings.RequireNoEgress && (spec.Egress != nil || lifecycle.AllowsEgress(class)) {
		return nil, lifecycle.Failed(string(v1alpha1.StatusReasonEgressNotExcluded), fmt.Sprintf(
			"a sandbox of class %s has Connections or egress: set settings.noNetwork to give them up, "+
				"or use a class without them", request.ClassRef.Name))
	}
	if class.ToolServer != nil || spec.Workspace != nil || spec.Egress != nil {
		spec.ToolsImage = env.ToolsImage
	}
	return spec, lifecycle.Verdict{}
}

// PlanOf describes the result of Resolve to the caller of a dry run.
func PlanOf(spec *v1alpha1.SandboxSpec) *v1alpha1.SandboxPlan {
	class := &spec.Class
	plan := &v1alpha1.SandboxPlan{
		Image: class.Image, Resources: *class.Resources.DeepCopy(), FullRoot: class.FullRoot,
		Evaluations: class.Evaluations, User: lifecycle.UserOf(class), WorkingDir: class.WorkingDir,
		TransparentNetwork: spec.Class.HasTransparentNetwork(), Volumes: datavolumes.Mounts(class),
	}
	if class.GPUs != nil {
		plan.MaxGPUs = class.GPUs.Max
	}
	if spec.Egress != nil {
		plan.Hosts = connections.Hosts(spec.Egress)
		plan.AllPublicHosts = connections.AllowsAllHosts(spec.Egress)
	}
	return plan
}

// baseSpec returns the spec for a request, without its egress and its tools.
func baseSpec(class *v1alpha1.SandboxClassSpec, request Request, env Environment) *v1alpha1.SandboxSpec {
	return &v1alpha1.SandboxSpec{
		AgentRuntimeRef: request.Runtime, Sandbox: request.Sandbox, ClassRef: request.ClassRef, Class: *class,
		Workspace: workspaceFor(class, request, env),
	}
}

// workspaceFor returns the directory that a request gets; nil if the class has no workspace.
func workspaceFor(class *v1alpha1.SandboxClassSpec, request Request, env Environment) *v1alpha1.SandboxWorkspace {
	if !lifecycle.HasWorkspace(class) {
		return nil
	}
	mount := request.Mount
	access, _ := lifecycle.OfferedAccess(class, mount.Role)
	out := &v1alpha1.SandboxWorkspace{
		WorkspaceVolume: env.Volume, Role: mount.Role, Path: mount.Path, MustExist: mount.MustExist,
		ReadOnly: access == v1alpha1.MountReadOnly,
	}
	if request.TargetPath != "" && !v1alpha1.IsConfiguredRole(mount.Role) {
		out.CopyFrom = request.TargetPath
		out.MaxFiles = env.Limits.Files
		out.MaxBytes = env.Limits.Bytes
	}
	return out
}

// egressFor returns what the request's Connections allow; nil if it has none.
func egressFor(class *v1alpha1.SandboxClassSpec, request Request,
	env Environment) (*v1alpha1.SandboxEgress, *connections.Refusal) {
	if request.Settings.NoNetwork {
		return nil, nil
	}
	egress, refusal := connections.Bind(class, request.Connections, env.Connections, env.Seal)
	if refusal != nil {
		return nil, refusal
	}
	return egress, env.Sessions.Add(egress, class, request.Connections, env.Connections)
}

// NeedsProjects reports whether a SandboxProject can affect the Sandbox of this request.
func (r Request) NeedsProjects() bool {
	return r.TargetPath != "" || v1alpha1.IsConfiguredRole(r.Mount.Role)
}
