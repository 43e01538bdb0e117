package setup

import (
	"fmt"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

var comments = map[string]string{
	"Connection":            "What a sandbox may reach outside the cluster, through an egress proxy.",
	"PersistentVolumeClaim": "Files that outlive sandboxes. With ReadWriteMany, those could run on several nodes.",
	"SandboxProject":        "The project's directory on the workspace volume, and the rules for changing it.",
	"SandboxClass":          "What a sandbox runs. Without egress or a Connection it reaches nothing, not even DNS.",
	"ToolRegistry":          "Which sandboxes an agent can ask for.",
	"AgentRuntime":          "The agent that owns the sandboxes: how many it may have, and when they end. It starts no pod.",
	"ServiceAccount":        "The ServiceAccount of the agent's own pods. It may acquire the runtime's sandboxes.",
	"SandboxPool":           "Sandboxes that are started in advance. They count against the runtime's maxConcurrent.",
}

// ownMetadata returns the metadata that a person has given to an object.
func ownMetadata(object client.Object) metav1.ObjectMeta {
	annotations := maps.Clone(object.GetAnnotations())
	delete(annotations, corev1.LastAppliedConfigAnnotation)
	return metav1.ObjectMeta{Name: object.GetName(), Labels: object.GetLabels(), Annotations: annotations}
}

// print writes the objects as YAML, and says what applying them would change or lack.
func (o *initOptions) print(p *plan) error {
	for _, label := range p.labels {
		fmt.Fprintf(o.ErrOut, "These objects need a label. init --apply sets it if you may, or an administrator "+
			"runs:\n  %s\n", label.Command)
	}
	for _, c := range p.changes {
		if c.Patch != nil || c.Deletes {
			fmt.Fprintln(o.ErrOut, "With --apply:", c.Done)
		}
	}
	var documents []string
	for _, object := range p.objects {
		kind, err := o.cluster.Objects.GroupVersionKindFor(object)
		if err != nil {
			return err
		}
		fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
		if err != nil {
			return err
		}
		delete(fields, "status")
		fields["apiVersion"], fields["kind"] = kind.ToAPIVersionAndKind()
		fields["metadata"] = ownMetadata(object)
		text, err := yaml.Marshal(fields)
		if err != nil {
			return err
		}
		documents = append(documents, fmt.Sprintf("# %s\n%s", comments[kind.Kind], text))
	}
	_, err := fmt.Fprint(o.Out, strings.Join(documents, "---\n"))
	return err
}

// explainOmnia says what Omnia's own objects need, unless they have it.
func (o *initOptions) explainOmnia(all *objects) error {
	changes, err := o.reader.ChangesTo(all.registry, all.runtime)
	if err != nil || len(changes) == 0 {
		return err
	}
	registry, err := yaml.Marshal(map[string][]any{"sandboxes": {all.declared()}})
	if err != nil {
		return err
	}
	agent, err := yaml.Marshal(map[string]any{"sandbox": all.runtime.Spec.Sandbox})
	fmt.Fprintf(o.ErrOut, "This cluster has Omnia, so init leaves out the ToolRegistry and the AgentRuntime. Put this "+
		"into the spec of your ToolRegistry:\n\n%s\nand this into the spec of the AgentRuntime that refers to it:\n\n%s\n",
		registry, agent)
	if all.pool != nil && !o.reader.Exists(all.runtime) {
		fmt.Fprintf(o.ErrOut, "The pool is for the AgentRuntime %s. If yours has another name, give that to init.\n", o.name)
	}
	return err
}
