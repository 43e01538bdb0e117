package setup

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/edit"
)

func labelChange(object client.Object, key, value, command string) edit.Change {
	patch := fmt.Appendf(nil, `{"metadata": {"labels": {%q: %q}}}`, key, value)
	return edit.Change{
		Object: object, Patch: client.RawPatch(types.MergePatchType, patch), Command: command,
		Done: fmt.Sprintf("%s labelled %s=%s", edit.Describe(object), key, value),
	}
}

// planNamespace adds the labels with which the namespace allows full root and volumes. init prints no Namespace object:
// applied to an existing namespace, that could lower its Pod Security level.
func (o *initOptions) planNamespace(ctx context.Context, p *plan, before, after *objects) error {
	name := o.cluster.Namespace
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}
	// If it cannot be read, its labels count as missing.
	readErr := o.cluster.Objects.Get(ctx, client.ObjectKeyFromObject(namespace), namespace)
	// A runtime that works must not stop working for lack of a label.
	isOptional := !o.classExists || readErr != nil

	level, baseline, _ := strings.Cut(lifecycle.EnforceBaseline, "=")
	labelBoth := lifecycle.LabelCommand(name, lifecycle.AllowFullRoot, lifecycle.EnforceBaseline)
	asksForFullRoot := o.named["full-root"] == on || after.spec().FullRoot && !before.spec().FullRoot
	switch {
	case !asksForFullRoot || lifecycle.FullRootRefusal(name, namespace.Labels) == "":
	case apierrors.IsNotFound(readErr):
		namespace.Labels = map[string]string{v1alpha1.LabelFullRoot: v1alpha1.FullRootAllowed, level: baseline}
		p.labels = append(p.labels, edit.Change{
			Object: namespace.DeepCopy(), Command: "kubectl create namespace " + name + "\n  " + labelBoth,
			Done: fmt.Sprintf("Namespace %s created: it allows full root (%s), and enforces the baseline Pod Security "+
				"Standard", name, lifecycle.AllowFullRoot),
		})
	case namespace.Labels[level] == "restricted":
		err := fmt.Errorf("namespace %s enforces the restricted Pod Security Standard, which forbids full root, and "+
			"init never lowers a namespace's level. Choose a new namespace with -n, or ask an administrator to run:\n  %s",
			name, labelBoth)
		if o.apply {
			return err
		}
		fmt.Fprintln(o.ErrOut, "Warning:", err)
	default:
		command := lifecycle.LabelCommand(name, lifecycle.AllowFullRoot)
		label := labelChange(namespace, v1alpha1.LabelFullRoot, v1alpha1.FullRootAllowed, command)
		label.Done += ": whoever may write classes in it can now use full root"
		label.Optional = isOptional || before.spec().FullRoot
		p.labels = append(p.labels, label)
	}
	if len(o.volumes.ofClaims) > 0 && namespace.Labels[v1alpha1.LabelVolumes] != v1alpha1.VolumesAllowed {
		label := labelChange(namespace, v1alpha1.LabelVolumes, v1alpha1.VolumesAllowed, datavolumes.CommandToAllow(name))
		label.Optional = isOptional
		p.labels = append(p.labels, label)
	}
	return nil
}
