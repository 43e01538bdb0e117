package scenario

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// The peer's API. Its objects are unstructured here, so that no module but hack/tools/peer requires it.
var (
	peerCore       = schema.GroupVersion{Group: "agents.x-k8s.io", Version: "v1beta1"}
	peerExtensions = schema.GroupVersion{Group: "extensions.agents.x-k8s.io", Version: "v1beta1"}
	peerSandbox    = peerCore.WithKind("Sandbox")
	peerClaim      = peerExtensions.WithKind("SandboxClaim")
)

// peerName names the peer's template, its pool, and the ServiceAccount that asks it for sandboxes.
const peerName = "peer"

// Whether a sandbox of the peer has a Service.
const withService, withoutService = true, false

// peerField is what the peer has in a field's bare namespace: a template of the same pod as our sandboxes have, a pool of it, and a caller.
type peerField struct {
	*field
	pool   pool
	caller client.Client
	pod    corev1.PodSpec
}

// furnishPeer creates that, and watches the peer's claims and Sandboxes until ctx ends.
func (f *field) furnishPeer(ctx context.Context, pod corev1.PodSpec, service bool) (*peerField, error) {
	p := &peerField{field: f, pod: pod, pool: pool{f.Bench, newObject(peerExtensions.WithKind("SandboxWarmPool"), f.bareNamespace, peerName,
		map[string]any{"replicas": 0, "sandboxTemplateRef": map[string]any{"name": peerName}})}}
	template := newObject(peerExtensions.WithKind("SandboxTemplate"), f.bareNamespace, peerName, p.blueprint(service))
	objects := []framework.Object{serviceAccount(f.bareNamespace, peerName), template, p.pool.object}
	objects = append(objects, allowed(f.bareNamespace, peerName, rbacv1.PolicyRule{
		APIGroups: []string{peerCore.Group, peerExtensions.Group}, Resources: []string{"sandboxes", "sandboxclaims"}, Verbs: []string{"create", "delete"}})...)
	if err := f.create(ctx, objects); err != nil {
		return nil, err
	}
	config, err := f.AsServiceAccount(ctx, f.bareNamespace, peerName)
	if err != nil {
		return nil, err
	}
	if p.caller, err = client.New(config, client.Options{}); err != nil {
		return nil, err
	}
	watcher, err := dynamic.NewForConfig(f.Config)
	if err != nil {
		return nil, err
	}
	informers := dynamicinformer.NewFilteredDynamicSharedInformerFactory(watcher, 0, f.bareNamespace, nil)
	err = f.timelines.follow(informers.ForResource(peerCore.WithResource("sandboxes")).Informer(), informers.ForResource(peerExtensions.WithResource("sandboxclaims")).Informer())
	informers.Start(ctx.Done())
	informers.WaitForCacheSync(ctx.Done())
	return p, err
}

// blueprint is the spec of the peer's template and of its Sandbox. Only with a Service does a sandbox keep its address when its pod is replaced.
func (p *peerField) blueprint(service bool) map[string]any {
	return map[string]any{"service": service, "podTemplate": map[string]any{"spec": p.pod}}
}

// claims makes the peer's SandboxClaims. They start cold while its pool is empty.
func (p *peerField) claims() maker {
	return p.maker("the peer's SandboxClaim", peerClaim, map[string]any{"warmPoolRef": map[string]any{"name": peerName}})
}

// maker creates objects of the peer and waits until they are Ready; and deletes them and waits until their Sandbox has gone.
func (p *peerField) maker(what string, kind schema.GroupVersionKind, spec map[string]any) maker {
	create := func(ctx context.Context, name string) error {
		if err := p.caller.Create(ctx, newObject(kind, p.bareNamespace, name, spec)); err != nil {
			return fmt.Errorf("creating %s: %w", what, err)
		}
		return p.timelines.await(ctx, peerKey(kind, name), peerReady)
	}
	remove := func(ctx context.Context, name string) error {
		sandbox, claimed, _ := unstructured.NestedString(p.timelines.now(peerKey(kind, name)).peer, "status", "sandbox", "name")
		if !claimed {
			sandbox = name
		}
		if err := p.caller.Delete(ctx, newObject(kind, p.bareNamespace, name, nil)); err != nil {
			return fmt.Errorf("deleting %s: %w", what, err)
		}
		return p.timelines.await(ctx, peerKey(peerSandbox, sandbox), allGone)
	}
	return maker{what, create, remove}
}

// peerKey is the key of the timeline of an object of the peer.
func peerKey(kind schema.GroupVersionKind, name string) string { return kind.Kind + "/" + name }

func peerReady(s *timeline) bool {
	conditions, _, _ := unstructured.NestedSlice(s.peer, "status", "conditions")
	return slices.ContainsFunc(conditions, func(one any) bool {
		condition, _ := one.(map[string]any)
		return condition["type"] == "Ready" && condition["status"] == "True"
	})
}
