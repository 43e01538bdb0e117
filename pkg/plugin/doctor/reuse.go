package doctor

import (
	"cmp"
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

const reuseRemedy = "Until this is fixed, each sandbox gets a new pod. Apply the manifests of the server's own " +
	"release, let it lower memory requests through pods/resize, and exempt its pods from webhooks that add containers."

// reuse lets two claims use one pod, if any class asks for reuse.
func (t *trial) reuse(ctx context.Context) (Check, error) {
	class, err := t.classWith(ctx, func(spec v1alpha1.SandboxClassSpec) bool { return spec.Reuse })
	if err != nil || class == "" {
		return passed("no class asks for it"), err
	}
	spec := t.class(t.toolsImage())
	spec.GatewayOnly = true
	spec.Reuse = true
	if err := t.Objects.Create(ctx, &v1alpha1.SandboxClass{ObjectMeta: t.meta(reused), Spec: spec}); err != nil {
		return Check{}, err
	}
	first, check, err := t.start(ctx, reused)
	if first == nil {
		return check, err
	}
	const mark = "/tmp/mark"
	appended := fields{"path": mark, "content": ownName, "append": true}
	if _, err := t.call(ctx, first, "write_file", appended); err != nil {
		return Check{}, err
	}
	began := t.Clock.Now()
	if err := t.remove(ctx, &v1alpha1.SandboxClaim{ObjectMeta: t.meta(first.Spec.ClaimRef.Name)}); err != nil {
		return Check{}, err
	}
	if check, err := t.awaitClean(ctx, first.Name); err != nil || check.Result != Passed {
		return check, err
	}
	took := t.Clock.Since(began).Round(100 * time.Millisecond)
	second, check, err := t.start(ctx, reused)
	if second == nil {
		return check, err
	}
	if _, err := t.call(ctx, second, "write_file", appended); err != nil {
		return Check{}, err
	}
	switch read, err := t.call(ctx, second, "read_file", fields{"path": mark}); {
	case err != nil:
		return Check{}, err
	case second.Status.PodName != first.Status.PodName:
		return failed("the next claim did not get the pod that was cleaned", reuseRemedy), nil
	case read.Content != ownName:
		return failed("a claim could read the file of an earlier one", "Remove reuse from all classes."), nil
	}
	return passed("a pod was clean after %s, and served another claim", took), nil
}

// awaitClean waits until a Sandbox is ready for its second claim, or its pod has been discarded.
func (t *trial) awaitClean(ctx context.Context, name string) (Check, error) {
	return t.await(ctx, func() (Check, bool, error) {
		s, events := &v1alpha1.Sandbox{}, &corev1.EventList{}
		listErr := t.Objects.List(ctx, events, client.InNamespace(t.namespace),
			client.MatchingFields{"reason": reuse.EventDiscarded})
		switch err := cmp.Or(listErr, client.IgnoreNotFound(t.get(ctx, name, s))); {
		case err != nil:
			return Check{}, false, err
		case len(events.Items) > 0:
			return failed(events.Items[0].Message, reuseRemedy), true, nil
		case s.Spec.Reuses > 0 && s.Status.Phase == v1alpha1.SandboxReady:
			return passed("the pod is clean"), true, nil
		}
		return failed("the pod of an ended claim has not been cleaned", reuseRemedy), false, nil
	})
}
