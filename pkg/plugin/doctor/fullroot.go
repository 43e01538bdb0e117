package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

const admissionPolicyName = "omnia-sandboxes"

func hasFullRoot(spec *v1alpha1.SandboxClassSpec) bool { return spec.FullRoot }

// fullRoot checks the classes that exist, and starts no sandbox: whether a namespace may have full root is an
// administrator's decision, which doctor does not make for its own.
func (d *doctor) fullRoot(ctx context.Context) (Check, error) {
	classes, err := d.classesInUse(ctx, hasFullRoot)
	if err != nil || len(classes) == 0 {
		return passed("no class asks for it"), err
	}
	if failure, err := d.policyFailure(ctx, classes); err != nil || failure.Result == Failed {
		return failure, err
	}
	var nodes corev1.NodeList
	if err := d.Objects.List(ctx, &nodes); err != nil {
		return Check{}, err
	}
	var failures []Check
	for _, class := range classes {
		failure, err := d.namespaceFailure(ctx, class)
		if err == nil && failure.Result != Failed {
			failure, err = d.nodesFailure(ctx, class, nodes.Items)
		}
		if err != nil {
			return Check{}, err
		}
		if failure.Result == Failed {
			failures = append(failures, failure)
		}
	}
	if len(failures) == 0 {
		return passed("classes that have it: %d; their namespaces, their nodes and the admission policy allow it",
			len(classes)), nil
	}
	if len(failures) > 1 {
		failures[0].Warning = fmt.Sprintf("Further classes that cannot have full root: %d.", len(failures)-1)
	}
	return failures[0], nil
}

// policyFailure returns a failed check if the admission policy would refuse the pods of a class, and otherwise the zero
// value. It reads the policy's expressions, because the policy applies only to the server's requests and not to a dry
// run of doctor's.
func (d *doctor) policyFailure(ctx context.Context, classes []classInUse) (Check, error) {
	policy := &admissionv1.ValidatingAdmissionPolicy{}
	if err := d.Objects.Get(ctx, client.ObjectKey{Name: admissionPolicyName}, policy); err != nil {
		return Check{}, client.IgnoreNotFound(err)
	}
	quotes := func(text string) bool {
		return slices.ContainsFunc(policy.Spec.Variables, func(v admissionv1.Variable) bool {
			return strings.Contains(v.Expression, "'"+text+"'") || strings.Contains(v.Expression, `"`+text+`"`)
		})
	}
	if !quotes(v1alpha1.LabelFullRoot) {
		return failed(fmt.Sprintf("the admission policy %s is older than the server, and would refuse the pods of %s",
			admissionPolicyName, classes[0]), explain.UpgradeAdmissionPolicy), nil
	}
	for _, class := range classes {
		if d.needsNoUserNamespace(class) && !quotes(*class.spec.RuntimeClassName) {
			return failed(fmt.Sprintf("the server's --full-root-runtime-classes lists %s, but the admission policy %s does "+
				"not, and would refuse the pods of %s", *class.spec.RuntimeClassName, admissionPolicyName, class),
				"Add it to the policy's variable fullRootRuntimeClasses. The chart's value of that name sets both."), nil
		}
	}
	return Check{}, nil
}

// needsNoUserNamespace reports whether the server accepts the class's RuntimeClass in place of a user namespace.
func (d *doctor) needsNoUserNamespace(class classInUse) bool {
	listed := strings.Split(strings.Join(d.serverFlag("--full-root-runtime-classes"), ","), ",")
	return hostobjects.Platform{FullRootRuntimeClasses: listed}.StandsInForUserNamespace(class.spec)
}

// pod returns the pod that the server would build for the class.
func (c classInUse) pod() *corev1.Pod {
	return sandboxpod.Pod(&v1alpha1.Sandbox{
		ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: ownName, UID: ownName},
		Spec: v1alpha1.SandboxSpec{
			AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: ownName}, Class: *c.spec, ToolsImage: c.spec.Image,
		},
	}, sandboxpod.PodName(ownName, 0))
}

// namespaceFailure returns a failed check if the class's namespace forbids full root, and otherwise the zero value.
func (d *doctor) namespaceFailure(ctx context.Context, class classInUse) (Check, error) {
	namespace := &corev1.Namespace{}
	err := d.Objects.Get(ctx, client.ObjectKey{Name: class.namespace}, namespace)
	if err != nil || namespace.DeletionTimestamp != nil {
		return Check{}, client.IgnoreNotFound(err)
	}
	if refusal := lifecycle.FullRootRefusal(namespace.Name, namespace.Labels); refusal != "" {
		return failed(fmt.Sprintf("%s: %s", class, refusal),
			"Run that command if the namespace's users may have full root. Otherwise remove the class from it."), nil
	}
	// No label shows the cluster's default level. Other refusals say nothing about full root: a quota may be used up,
	// and this pod lacks what the server adds for the platform.
	err = d.Objects.Create(ctx, class.pod(), client.DryRunAll)
	if apierrors.IsForbidden(err) && strings.Contains(err.Error(), "violates PodSecurity") {
		return failed(fmt.Sprintf("%s: %v", class, err), "Full root needs the baseline Pod Security Standard: "+
			lifecycle.LabelCommand(namespace.Name, lifecycle.AllowFullRoot, lifecycle.EnforceBaseline)), nil
	}
	return Check{}, ctx.Err()
}

// nodesFailure returns a failed check if none of the class's nodes reports user namespaces, and otherwise the zero value.
func (d *doctor) nodesFailure(ctx context.Context, class classInUse, all []corev1.Node) (Check, error) {
	runtimeClassName := ptr.Deref(class.spec.RuntimeClassName, "")
	mode := class.spec.UserNamespace
	if modes := d.serverFlag("--user-namespaces"); mode == "" && len(modes) > 0 {
		mode = v1alpha1.UserNamespaceMode(modes[len(modes)-1])
	}
	switch {
	case d.needsNoUserNamespace(class):
		return Check{}, nil
	case mode == v1alpha1.UserNamespaceAlways: // the server then ignores what the nodes report
		return Check{}, nil
	case mode == v1alpha1.UserNamespaceNever:
		return failed(fmt.Sprintf("%s needs a user namespace, but the server runs with --user-namespaces=Never", class),
			"Set the class's userNamespace to Auto. "+explain.ProvideUserNamespace), nil
	}
	var runtimeClass *nodev1.RuntimeClass
	if runtimeClassName != "" {
		runtimeClass = &nodev1.RuntimeClass{}
		err := d.Objects.Get(ctx, client.ObjectKey{Name: runtimeClassName}, runtimeClass)
		if apierrors.IsNotFound(err) {
			return failed(fmt.Sprintf("%s names RuntimeClass %s, which does not exist", class, runtimeClassName),
				"Create it, or correct the class's runtimeClassName."), nil
		}
		if err != nil {
			return Check{}, err
		}
	}
	var nodes []hostobjects.Node
	for i := range all {
		nodes = append(nodes, hostobjects.NodeOf(&all[i]))
	}
	pod := class.pod()
	if hostobjects.ScheduleAsRoot(pod, hostobjects.NodesFor(pod, nodes, runtimeClass), runtimeClass).Exists() {
		return failed(fmt.Sprintf("none of the nodes of %s reports that it can give it a user namespace", class),
			explain.ProvideUserNamespace), nil
	}
	return Check{}, nil
}
