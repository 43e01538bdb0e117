package scenario

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// settleTimeout bounds the wait until a pool is full. The peer's was seen to stall, and gives up what it waits for only after five minutes.
	settleTimeout = 6 * time.Minute
	// settlePause is the time between two looks at a pool, and for what still follows when a pool is full, such as Events.
	settlePause = 200 * time.Millisecond
)

// pool is a SandboxPool or the peer's SandboxWarmPool, whose fields for their sizes have the same names.
type pool struct {
	*Bench
	object *unstructured.Unstructured
}

func newObject(kind schema.GroupVersionKind, namespace, name string, spec map[string]any) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	object.SetGroupVersionKind(kind)
	object.SetNamespace(namespace)
	object.SetName(name)
	return object
}

// makePool creates an empty pool of the field's runtime.
func (f *field) makePool(ctx context.Context) (pool, error) { return f.makePoolOf(ctx, f.place()) }

func (f *field) makePoolOf(ctx context.Context, sandbox string) (pool, error) {
	made := framework.MakePool(f.namespace, f.runtime, sandbox, 0)
	kind := v1alpha1.SchemeGroupVersion.WithKind(v1alpha1.SandboxPoolKind)
	return pool{f.Bench, newObject(kind, made.Namespace, made.Name, nil)}, f.Client.Create(ctx, made)
}

func (p pool) scale(ctx context.Context, replicas int) error {
	return p.Client.Patch(ctx, p.object, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, replicas)))
}

// settle scales the pool, and waits until this many sandboxes stand free, and the namespace has just so many others.
func (p pool) settle(ctx context.Context, free, others int) error {
	return p.scaleUntil(ctx, free, func(ctx context.Context) (bool, error) { return p.has(ctx, free+others) })
}

// fill is settle for sandboxes without a Service, in a namespace without others.
func (p pool) fill(ctx context.Context, free int) error {
	return p.scaleUntil(ctx, free, func(context.Context) (bool, error) { return true, nil })
}

func (p pool) scaleUntil(ctx context.Context, free int, settled wait.ConditionWithContextFunc) error {
	if err := p.scale(ctx, free); err != nil {
		return fmt.Errorf("scaling a %s: %w", p.object.GetKind(), err)
	}
	err := wait.PollUntilContextTimeout(ctx, settlePause, settleTimeout, true, func(ctx context.Context) (bool, error) {
		if err := p.Client.Get(ctx, client.ObjectKeyFromObject(p.object), p.object); err != nil {
			return false, err
		}
		if ready, _, err := unstructured.NestedInt64(p.object.Object, "status", "readyReplicas"); int(ready) != free {
			return false, err
		}
		return settled(ctx)
	})
	if err != nil {
		return fmt.Errorf("waiting for a %s of %d, whose status is %v: %w", p.object.GetKind(), free, p.object.Object["status"], err)
	}
	return pause(ctx, settlePause)
}

// has says whether the pool's namespace has the objects of this many sandboxes.
func (p pool) has(ctx context.Context, sandboxes int) (bool, error) {
	noProxy := &client.ListOptions{Raw: &metav1.ListOptions{LabelSelector: "!" + v1alpha1.LabelEgressProxy}}
	for _, kind := range []metav1.TypeMeta{
		{APIVersion: "v1", Kind: "PodList"}, {APIVersion: "v1", Kind: "ServiceList"}, {APIVersion: "discovery.k8s.io/v1", Kind: "EndpointSliceList"},
	} {
		list := &metav1.PartialObjectMetadataList{TypeMeta: kind}
		if err := p.Client.List(ctx, list, client.InNamespace(p.object.GetNamespace()), noProxy); err != nil || len(list.Items) != sandboxes {
			return false, err
		}
	}
	return true, nil
}

// poolMaker acquires sandboxes that may be of a pool, and so are not named after their claims.
func (f *field) poolMaker() maker {
	ours, _ := f.makers(f.place())
	ours.remove = func(ctx context.Context, session string) error {
		claims, err := f.Sandbox.SandboxV1alpha1().SandboxClaims(f.namespace).List(ctx, metav1.ListOptions{FieldSelector: "spec.sessionID=" + session})
		if err != nil {
			return fmt.Errorf("finding the claims of session %s: %w", session, err)
		}
		if _, err := f.release(ctx, session); err != nil {
			return err
		}
		for i := range claims.Items {
			if err := f.timelines.await(ctx, claims.Items[i].Status.SandboxName, allGone); err != nil {
				return err
			}
		}
		return nil
	}
	return ours
}
