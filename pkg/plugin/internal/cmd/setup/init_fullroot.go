package setup

import (
	"context"
	"fmt"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// prepareFullRoot makes the namespace allow full root, or says how an administrator does. It changes nothing without
// --apply. Nor does init print a Namespace object: applied to an existing namespace, that could lower its Pod Security
// level.
func (o *initOptions) prepareFullRoot(ctx context.Context) error {
	namespace := &corev1.Namespace{}
	readErr := o.cluster.Objects.Get(ctx, client.ObjectKey{Name: o.cluster.Namespace}, namespace)
	conflict := checkPodSecurity(namespace)
	if conflict != nil && o.apply {
		return conflict
	}
	if conflict != nil {
		fmt.Fprintln(o.ErrOut, "Warning:", conflict)
	}
	steps := []string{lifecycle.LabelCommand(o.cluster.Namespace, lifecycle.AllowFullRoot)}
	if apierrors.IsNotFound(readErr) {
		steps = []string{"kubectl create namespace " + o.cluster.Namespace, steps[0] + " " + lifecycle.EnforceBaseline}
	}
	isAllowed := lifecycle.FullRootRefusal(o.cluster.Namespace, namespace.Labels) == ""
	switch {
	case !o.apply:
		o.AdminSteps = steps
		if !isAllowed {
			fmt.Fprintf(o.ErrOut, "Full root needs a label on the namespace. init --apply sets it if you may, "+
				"or an administrator runs:\n%s\n", indented(steps))
		}
		return nil
	case apierrors.IsNotFound(readErr):
		return o.createFullRootNamespace(ctx, steps)
	case apierrors.IsForbidden(readErr):
		fmt.Fprintf(o.ErrOut,
			"Warning: you may not read namespace %s. It must not enforce the restricted Pod Security "+
				"Standard, and unless it allows full root already, an administrator must run:\n%s\n",
			o.cluster.Namespace, indented(steps))
		return nil
	case readErr != nil:
		return fmt.Errorf("reading namespace %s: %w", o.cluster.Namespace, readErr)
	case isAllowed:
		fmt.Fprintf(o.Out, "namespace/%s already allows full root\n", o.cluster.Namespace)
		return nil
	}
	return o.labelNamespace(ctx, namespace, steps)
}

func indented(commands []string) string { return "  " + strings.Join(commands, "\n  ") }

// checkPodSecurity refuses a namespace in which the label would not be enough.
func checkPodSecurity(namespace *corev1.Namespace) error {
	labels := map[string]string{}
	maps.Copy(labels, namespace.Labels)
	labels[v1alpha1.LabelFullRoot] = v1alpha1.FullRootAllowed
	if lifecycle.FullRootRefusal(namespace.Name, labels) == "" {
		return nil
	}
	return fmt.Errorf("namespace %s enforces the restricted Pod Security Standard, which forbids full root, and init "+
		"never lowers a namespace's level. Choose a new namespace with -n, or ask an administrator to run:\n  %s",
		namespace.Name, lifecycle.LabelCommand(namespace.Name, lifecycle.AllowFullRoot, lifecycle.EnforceBaseline))
}

func (o *initOptions) createFullRootNamespace(ctx context.Context, adminSteps []string) error {
	level, baseline, _ := strings.Cut(lifecycle.EnforceBaseline, "=")
	labels := map[string]string{v1alpha1.LabelFullRoot: v1alpha1.FullRootAllowed, level: baseline}
	err := o.cluster.Objects.Create(ctx,
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: o.cluster.Namespace, Labels: labels}})
	if apierrors.IsForbidden(err) {
		return fmt.Errorf("%w\nNamespace %s does not exist. Ask an administrator to run:\n%s",
			err, o.cluster.Namespace, indented(adminSteps))
	}
	if err != nil {
		return fmt.Errorf("creating namespace %s: %w", o.cluster.Namespace, err)
	}
	fmt.Fprintf(o.Out,
		"namespace/%s created: it allows full root (%s), and enforces the baseline Pod Security Standard\n",
		o.cluster.Namespace, lifecycle.AllowFullRoot)
	return nil
}

// labelNamespace treats a refusal as a warning: the objects can be applied now, and work once the label is there.
func (o *initOptions) labelNamespace(ctx context.Context, namespace *corev1.Namespace, adminSteps []string) error {
	patch := client.MergeFrom(namespace.DeepCopy())
	metav1.SetMetaDataLabel(&namespace.ObjectMeta, v1alpha1.LabelFullRoot, v1alpha1.FullRootAllowed)
	switch err := o.cluster.Objects.Patch(ctx, namespace, patch); {
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err): // by default, an admission policy refuses as Invalid
		fmt.Fprintf(o.ErrOut, "Warning: you may not label namespace %s (%s).\n"+
			"No sandbox with full root starts until an administrator runs:\n%s\n",
			o.cluster.Namespace, terminal.OneLine(err.Error()), indented(adminSteps))
	case err != nil:
		return fmt.Errorf("labelling namespace %s: %w", o.cluster.Namespace, err)
	default:
		fmt.Fprintf(o.Out, "namespace/%s labelled %s: whoever may write classes in it can now use full root\n",
			o.cluster.Namespace, lifecycle.AllowFullRoot)
	}
	return nil
}
