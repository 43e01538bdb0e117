package validation

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

// minReusedMemory leaves room for lowering the request at each reuse.
const minReusedMemory = 1 << 20

const readinessIsOurs = "cannot be combined with readiness, because the server checks the tool server itself: " +
	"remove readiness"

func validateReuse(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	memory, requested := spec.Resources.Requests[corev1.ResourceMemory]
	if !requested {
		memory = *spec.Resources.Limits.Memory()
	}
	var why string
	switch {
	case !spec.Reuse:
		return nil
	case spec.ToolServer == nil:
		why = "needs toolServer: add toolServer: {}"
	case !spec.GatewayOnly:
		why = "needs gatewayOnly, because a Service would lead earlier callers to the next claim: set it to true"
	case hasWorkspace(spec):
		why = "cannot be combined with filesystem.workspace, which belongs to one claim: remove the workspace"
	case len(spec.Ports) > 1:
		why = "allows only the tool server's port, because others cannot refuse earlier callers: " +
			"remove them from ports and use previews"
	case spec.Readiness != nil:
		why = readinessIsOurs
	case memory.Value() < minReusedMemory:
		why = "needs a memory request: set resources.requests.memory to at least 1Mi"
	default:
		return nil
	}
	return field.ErrorList{field.Forbidden(at, why+", or drop reuse")}
}
