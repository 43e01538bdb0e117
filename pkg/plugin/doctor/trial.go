package doctor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// ownName names doctor's objects, and is the prefix of its namespace.
	ownName      = "sandbox-doctor"
	agentAccount = ownName + "-facade"
	toolPort     = "mcp"

	// The sandboxes of a trial. Each has a class of the same name.
	plain, connected, withVolume, reused = "plain", "connected", "workspace", "reused"

	// minCleanupTime is how long doctor waits for its namespace to go, however short the timeout is.
	minCleanupTime = 2 * time.Minute
)

// trial is a temporary namespace in which real sandboxes run.
type trial struct {
	*doctor
	namespace string
	// first is the plain sandbox, once it has started.
	first *v1alpha1.Sandbox
	// tunnel leads to the gateway, if a command has worked through that.
	tunnel *tunnel
	// volume is the workspace volume that is being tried.
	volume trialVolume
}

// class returns what doctor's classes have in common.
func (o Options) class(toolsImage string) v1alpha1.SandboxClassSpec {
	spec := v1alpha1.SandboxClassSpec{
		Image: cmp.Or(o.Image, toolsImage), ImagePullPolicy: corev1.PullIfNotPresent,
		ToolServer: &v1alpha1.ToolServer{}, Ports: []v1alpha1.ClassPort{{Name: toolPort, Port: 8080}},
		Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: resource.MustParse("64Mi")},
			Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1"), corev1.ResourceMemory: resource.MustParse("256Mi")},
		},
	}
	if len(o.NodeSelector) > 0 {
		spec.NodeSelector = o.NodeSelector
		spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}}
	}
	if o.RuntimeClass != "" {
		spec.RuntimeClassName = &o.RuntimeClass
	}
	return spec
}

func (t *trial) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: t.namespace, Name: name}
}

func (t *trial) get(ctx context.Context, name string, into client.Object) error {
	return t.Objects.Get(ctx, client.ObjectKey{Namespace: t.namespace, Name: name}, into)
}

// setUp creates the namespace, and all that an acquire needs in it.
func (t *trial) setUp(ctx context.Context) error {
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: ownName + "-" + rand.String(8), Labels: map[string]string{labelName: ownName}}}
	maps.Copy(namespace.Labels, t.NamespaceLabels)
	err := t.Objects.Create(ctx, namespace)
	if err == nil || ctx.Err() != nil { // an interrupted request may have created it
		t.namespace = namespace.Name
	}
	if err != nil {
		return err
	}
	if err := t.copyPullSecrets(ctx); err != nil {
		return err
	}
	for _, object := range t.objects() {
		if err := t.Objects.Create(ctx, object, client.FieldValidation(metav1.FieldValidationIgnore)); err != nil {
			return err
		}
	}
	err = wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) { // pods are refused until then
		err := t.get(ctx, "default", &corev1.ServiceAccount{})
		return err == nil, client.IgnoreNotFound(err)
	})
	if err != nil {
		return fmt.Errorf("waiting for the namespace's default ServiceAccount: %w", err)
	}
	return nil
}

// copyPullSecrets does what an administrator does for each namespace with sandboxes. A missing Secret shows when a pull fails.
func (t *trial) copyPullSecrets(ctx context.Context) error {
	for _, name := range t.serverFlag("--image-pull-secret") {
		secret := &corev1.Secret{}
		err := t.Objects.Get(ctx, inSystem(name), secret)
		if err == nil {
			err = t.Objects.Create(ctx, &corev1.Secret{ObjectMeta: t.meta(name), Type: secret.Type, Data: secret.Data})
		}
		if client.IgnoreAlreadyExists(client.IgnoreNotFound(err)) != nil {
			return fmt.Errorf("copying the pull secret %s: %w", name, err)
		}
	}
	return nil
}

// toolsImage returns the server's --tools-image, which the manifests take from an annotation.
func (t *trial) toolsImage() string {
	if values := t.serverFlag("--tools-image"); len(values) > 0 && !strings.HasPrefix(values[len(values)-1], "$(") {
		return values[len(values)-1]
	}
	return t.server.Annotations["sandbox.omnia/tools-image"]
}

func (t *trial) objects() []client.Object {
	class := func(name string, change func(*v1alpha1.SandboxClassSpec)) client.Object {
		out := &v1alpha1.SandboxClass{ObjectMeta: t.meta(name), Spec: t.class(t.toolsImage())}
		change(&out.Spec)
		return out
	}
	classes := map[string]v1alpha1.ClassReference{}
	for _, name := range []string{plain, connected, withVolume, reused} {
		classes[name] = v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: name}
	}
	return append([]client.Object{
		&corev1.ServiceAccount{ObjectMeta: t.meta(agentAccount)},
		// An installation may bind these roles only in chosen namespaces.
		t.binding("acquire", t.namespace, agentAccount),
		t.binding("egress", systemNamespace, serverName),
		class(plain, func(spec *v1alpha1.SandboxClassSpec) { spec.Egress = &v1alpha1.Egress{DNS: true} }),
		class(connected, func(spec *v1alpha1.SandboxClassSpec) { spec.Connections = []v1alpha1.ClassConnection{{Role: ownName}} }),
		class(withVolume, func(spec *v1alpha1.SandboxClassSpec) {
			spec.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/workspace"}}
		}),
		// Nothing looks this host up or calls it.
		&v1alpha1.Connection{ObjectMeta: t.meta(ownName), Spec: v1alpha1.ConnectionSpec{
			ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: []string{"doctor.example.com"}},
		}},
	}, t.omniaObjects(ownName, classes)...)
}

func (t *trial) binding(role, namespace, account string) *rbacv1.RoleBinding {
	return &rbacv1.RoleBinding{
		ObjectMeta: t.meta(role),
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "omnia-sandboxes:" + role},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: namespace, Name: account}},
	}
}

type fields = map[string]any

// omniaObjects returns a ToolRegistry and an AgentRuntime of this name. They also have the fields that Omnia's own CRDs
// require. Omnia starts no agent for them, because the PromptPack does not exist.
func (t *trial) omniaObjects(name string, classes map[string]v1alpha1.ClassReference) []client.Object {
	object := func(kind string, spec fields) client.Object {
		return &unstructured.Unstructured{Object: fields{
			"apiVersion": omniav1alpha1.SchemeGroupVersion.String(), "kind": kind,
			"metadata": fields{"namespace": t.namespace, "name": name, "labels": fields{labelName: ownName}}, "spec": spec,
		}}
	}
	var sandboxes []any
	for _, sandbox := range slices.Sorted(maps.Keys(classes)) {
		ref := fields{"kind": string(classes[sandbox].Kind), "name": classes[sandbox].Name}
		sandboxes = append(sandboxes, fields{"name": sandbox, "classRef": ref})
	}
	return []client.Object{
		object("ToolRegistry", fields{
			"sandboxes": sandboxes,
			"handlers":  []any{fields{"name": plain, "type": "mcp", "sandbox": fields{"name": plain}, "mcpConfig": fields{"transport": "streamable-http"}}},
		}),
		object("AgentRuntime", fields{
			"toolRegistryRef": fields{"name": name},
			"sandbox":         fields{"enabled": true, "connections": []any{fields{"role": ownName, "connection": ownName}}},
			"promptPackRef":   fields{"name": ownName, "track": "stable"},
			"facade":          fields{"type": "websocket"},
			"facades":         []any{fields{"type": "websocket"}},
		}),
	}
}

func (t *trial) cleanUp(ctx context.Context) (Check, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(t.Timeout, minCleanupTime))
	defer cancel()
	if t.tunnel != nil {
		t.tunnel.close()
	}
	t.Progress("Deleting namespace " + t.namespace)
	// Otherwise the server would count their pods as lost, and try to replace them. If this fails, they go with the namespace.
	_ = t.Objects.DeleteAllOf(ctx, &v1alpha1.SandboxClaim{}, client.InNamespace(t.namespace))
	if err := t.remove(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: t.namespace}}); err != nil {
		return failed(fmt.Sprintf("namespace %s is still there: %v", t.namespace, err), "See what blocks its deletion: "+
			"kubectl describe namespace "+t.namespace), nil
	}
	return passed("namespace %s is deleted", t.namespace), nil
}

// remove deletes an object, and waits until it has gone.
func (t *trial) remove(ctx context.Context, object client.Object) error {
	if err := t.Objects.Delete(ctx, object); err != nil {
		return client.IgnoreNotFound(err)
	}
	return wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		err := t.Objects.Get(ctx, client.ObjectKeyFromObject(object), object)
		return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
	})
}
