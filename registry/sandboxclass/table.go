package sandboxclass

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var columns = []metav1.TableColumnDefinition{
	restutil.NameColumn,
	{Name: "Image", Type: "string", Description: "The container image that a sandbox of the class runs."},
	{Name: "Ports", Type: "string", Description: "The ports of a sandbox, as name:port."},
	{Name: "Limits", Type: "string", Description: "The container's limits."},
	{Name: "RuntimeClass", Type: "string", Description: "The RuntimeClass of the pods."},
	{Name: "Trusted", Type: "boolean", Description: "Whether the class runs first-party code, for which limits are optional."},
	restutil.AgeColumn,
}

func cells(item runtime.Object, age string) []any {
	metadata, spec := parts(item)
	return []any{metadata.Name, spec.Image, ports(spec), limits(spec), ptr.Deref(spec.RuntimeClassName, "<none>"), spec.Trusted, age}
}

func ports(spec *sandbox.ClusterSandboxClassSpec) string {
	var out []string
	for _, p := range spec.Ports {
		out = append(out, fmt.Sprintf("%s:%d", p.Name, p.Port))
	}
	return strings.Join(out, ",")
}

func limits(spec *sandbox.ClusterSandboxClassSpec) string {
	var out []string
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if q, set := spec.Resources.Limits[name]; set {
			out = append(out, fmt.Sprintf("%s=%s", name, q.String()))
		}
	}
	if len(out) == 0 {
		return "<none>"
	}
	return strings.Join(out, ",")
}
