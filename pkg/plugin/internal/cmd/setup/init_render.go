package setup

import (
	"bytes"
	"context"
	_ "embed"
	"slices"
	"strings"
	"text/template"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

//go:embed init.yaml.tmpl
var initTemplate string

const omniaHint = `This cluster has Omnia, so init leaves out the ToolRegistry and the AgentRuntime. Add to the spec of your ToolRegistry:

  sandboxes:
    - name: shell
      classRef: {kind: SandboxClass, name: {{.Name}}-shell}
{{- if .Allowed.Groups}}
      maxInstances: {{.MaxMembers}}
{{- end}}
{{- with .TargetPath}}
      targetPath: {{.}}
{{- end}}

and to the spec of the AgentRuntime that refers to it:

  sandbox:
    enabled: true
{{- if .Allowed.Groups}}
    maxPerSession: {{.MaxMembers}}
{{- end}}
{{- template "bindings" .}}
{{- if .Pool}}

The pool is for the AgentRuntime {{.Name}}. If yours has another name, give it as --name. Its maxConcurrent must leave room for {{.Pool}} free sandboxes.
{{- end}}

`

// render returns the objects as YAML. On a cluster with Omnia, it prints what to add to Omnia's own objects.
func (o *initOptions) render(ctx context.Context) (*bytes.Buffer, error) {
	manifests := template.Must(template.New("init").Funcs(template.FuncMap{"manifest": manifest}).Parse(initTemplate))
	o.HasOmnia = o.hasOmnia()
	if o.HasOmnia {
		if err := template.Must(manifests.New("hint").Parse(omniaHint)).Execute(o.ErrOut, o); err != nil {
			return nil, err
		}
	}
	// Omnia has its own volume. Without a cluster or the right to look, it is printed.
	volume := workspacerules.VolumeName(o.cluster.Namespace)
	if o.HasWorkspace() && !o.HasOmnia && o.cluster.Get(ctx, volume, &corev1.PersistentVolumeClaim{}) != nil {
		o.Volume = volume
	}
	objects := &bytes.Buffer{}
	return objects, manifests.Execute(objects, o)
}

// manifest returns a Connection as YAML, without its empty status.
func manifest(c *v1alpha1.Connection) (string, error) {
	text, err := yaml.Marshal(map[string]any{
		"apiVersion": c.APIVersion,
		"kind":       c.Kind,
		"metadata":   c.ObjectMeta,
		"spec":       c.Spec,
	})
	return strings.TrimSpace(string(text)), err
}

// hasOmnia says whether Omnia's group has other kinds than those of omnia-crds.yaml. Without a cluster, init prints
// what one without Omnia needs.
func (o *initOptions) hasOmnia() bool {
	served, err := o.cluster.Discovery.ServerResourcesForGroupVersion(omniav1alpha1.SchemeGroupVersion.String())
	return err == nil && slices.ContainsFunc(served.APIResources, func(r metav1.APIResource) bool {
		return !o.cluster.Objects.Scheme().Recognizes(omniav1alpha1.SchemeGroupVersion.WithKind(r.Kind))
	})
}
