package sandboxspec

import (
	"cmp"
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// These defaults are not the API's, for two reasons. A stored Sandbox must keep the meaning that it was created with,
// so in its copy of a class an absent switch is off. And some depend on other fields, which may change after the class
// was stored.

// tmpLimit is the size of /tmp in a class that does not limit the whole disk.
var tmpLimit = resource.MustParse("4Gi")

// WithDefaults returns a class with the defaults of the tool server. The result shares memory with the class.
func WithDefaults(class *v1alpha1.SandboxClassSpec) *v1alpha1.SandboxClassSpec {
	if class.ToolServer == nil {
		return class
	}
	tools := *class.ToolServer
	tools.Shell = cmp.Or(tools.Shell, "bash")
	tools.MaxOutputBytes = cmp.Or(tools.MaxOutputBytes, 32<<10)
	tools.DefaultTimeoutSeconds = cmp.Or(tools.DefaultTimeoutSeconds, 50)
	tools.PreviewAddress = cmp.Or(tools.PreviewAddress, v1alpha1.PreviewAddressLocalhost)
	tools.RemoveStaleLocks = cmp.Or(tools.RemoveStaleLocks, new(true))
	tools.GitBaseline = cmp.Or(tools.GitBaseline, new(true))

	servesDNS := slices.ContainsFunc(class.Ports, func(port v1alpha1.ClassPort) bool { return port.Port == 53 })
	out := *class
	out.ToolServer = &tools
	out.TransparentNetwork = cmp.Or(class.TransparentNetwork, new(!servesDNS))
	out.Snapshots = cmp.Or(class.Snapshots, new(!lifecycle.HasWorkspace(class)))
	out.Filesystem = withTmp(class)
	return &out
}

// withTmp returns a class's file system with a volume at /tmp. With full root, that would hide what the image has there.
func withTmp(class *v1alpha1.SandboxClassSpec) *v1alpha1.Filesystem {
	isTmp := func(volume v1alpha1.ScratchVolume) bool { return path.Clean(volume.MountPath) == "/tmp" }
	if class.FullRoot || class.Filesystem != nil && slices.ContainsFunc(class.Filesystem.Scratch, isTmp) {
		return class.Filesystem
	}
	limit := *class.Resources.Limits.StorageEphemeral()
	if limit.IsZero() {
		limit = tmpLimit
	}
	out := cmp.Or(class.Filesystem.DeepCopy(), &v1alpha1.Filesystem{})
	out.Scratch = append(out.Scratch, v1alpha1.ScratchVolume{ // last, because the first is the working folder
		Name: v1alpha1.ReservedScratchName, MountPath: "/tmp", SizeLimit: limit, Medium: v1alpha1.ScratchMediumDisk,
	})
	return out
}

// withPossibleNetwork returns a class with proxy variables if it leaves the choice open, and a transparent network
// could not carry the request's Connections.
func withPossibleNetwork(class *v1alpha1.SandboxClassSpec, request Request,
	find connections.Finder) *v1alpha1.SandboxClassSpec {
	usesReservedPort := func(binding v1alpha1.ConnectionBinding) bool {
		c := find(binding.Connection)
		return c != nil && rules.IsReservedPort(int(c.Spec.Port))
	}
	isOpen := class.TransparentNetwork == nil && !request.Settings.NoNetwork
	if !isOpen || !slices.ContainsFunc(request.Connections, usesReservedPort) {
		return class
	}
	out := *class
	out.TransparentNetwork = new(false)
	return &out
}

// defaultHostname returns the host name of a Sandbox whose class sets none; empty for the name of its pod. Locks name
// their host, so the name must stay the same in a new pod, and must differ between sandboxes that share files.
func defaultHostname(spec *v1alpha1.SandboxSpec, request Request) string {
	class := &spec.Class
	sharesDirectory := spec.Workspace != nil && v1alpha1.IsConfiguredRole(spec.Workspace.Role) && !spec.Workspace.ReadOnly
	sharesFiles := sharesDirectory || class.Projects != nil || len(datavolumes.WritableFolders(class)) > 0
	if class.ToolServer == nil || sharesFiles || request.Settings.Group != nil {
		return ""
	}
	return "sandbox"
}
