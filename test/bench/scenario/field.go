package scenario

import (
	"context"
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// fieldLabel marks the namespaces of fields.
	fieldLabel = "sandbox.omnia/bench"
	// runtimeName is the AgentRuntime of every field.
	runtimeName = "bench"
	// builderName is the ServiceAccount that makes bare objects: an ordinary one, as the server's is, since an administrator's
	// requests would be exempt from Priority and Fairness.
	builderName = "builder"

	// The sandboxes that a field's ToolRegistry lists, by where they run.
	onFake   = "fake"
	onReal   = "real"
	onNoNode = "nowhere"
	// withPrepare has toolServer and runs as root, so that prepare is its only init container.
	withPrepare = "prepare"

	// These have a workspace, and the last one begins as a copy of the project.
	workspaceOnFake, workspaceOnReal, withProject = "fake-workspace", "real-workspace", "project"
	// This has a workspace and suspendIdle.
	sleepsOnReal = "real-sleeps"
	// These have the Connection tracker.
	connectedOnFake, connectedOnReal = "fake-connected", "real-connected"
	// connectedTools also has the tool server, which a list of hosts needs.
	connectedTools = "tools-connected"

	// buildersAtOnce is how many bare sandboxes are being created at once, as many as the controller works on: two hundred at once
	// would time out in kube-apiserver, which allocates their Services' addresses one after the other.
	buildersAtOnce = 8

	// idleTimeout outlives any run. A touch is written once per half of it.
	idleTimeout = 4 * time.Hour
	// unlimited is a ceiling that no scenario meets.
	unlimited = 1 << 20
)

// field is a namespace of its own with an AgentRuntime, its classes and callers, and another for bare sandboxes.
type field struct {
	*Bench
	namespace, bareNamespace string

	runtime string
	classes map[string]*v1alpha1.SandboxClassSpec // by where they run

	agentConfig *rest.Config
	agent       versioned.Interface  // the runtime's own ServiceAccount, by the aggregator
	builder     kubernetes.Interface // who makes bare objects
	builders    chan struct{}        // holds one for each bare sandbox that is being created
	timelines   *timelines
	profiles    profiles
	nudged      int // how often its runtime's idle timeout was changed
}

// openField makes a field whose runtime may hold so many sandboxes at once. Close it.
func (b *Bench) openField(ctx context.Context, maxConcurrent int32) (*field, error) {
	return b.openFieldWith(ctx, func(f *field) error { return f.furnish(ctx, maxConcurrent) })
}

// openGatewayOnlyField makes a field without limits, whose sandboxes have no Services.
func (b *Bench) openGatewayOnlyField(ctx context.Context) (*field, error) {
	return b.openFieldWith(ctx, func(f *field) error { return f.furnishGatewayOnly(ctx) })
}

func (f *field) furnishGatewayOnly(ctx context.Context) error {
	if err := f.furnish(ctx, unlimited); err != nil {
		return err
	}
	_, err := f.Sandbox.SandboxV1alpha1().SandboxClasses(f.namespace).Patch(ctx, f.place(), types.MergePatchType,
		[]byte(`{"spec":{"gatewayOnly":true}}`), metav1.PatchOptions{})
	return err
}

// openFieldWith makes a field whose namespaces furnish fills.
func (b *Bench) openFieldWith(ctx context.Context, furnish func(*field) error) (*field, error) {
	if err := b.cleared(ctx); err != nil {
		return nil, err
	}
	return b.addField(ctx, furnish)
}

// addField is openFieldWith beside a field that is open.
func (b *Bench) addField(ctx context.Context, furnish func(*field) error) (*field, error) {
	f := &field{Bench: b, runtime: runtimeName, classes: map[string]*v1alpha1.SandboxClassSpec{}, builders: make(chan struct{}, buildersAtOnce)}
	f.profiles = profiles{}
	for _, name := range []*string{&f.namespace, &f.bareNamespace} {
		namespace, err := b.Kube.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
			GenerateName: "bench-", Labels: map[string]string{fieldLabel: "true", "pod-security.kubernetes.io/enforce": "restricted"}}}, metav1.CreateOptions{})
		if err != nil {
			return nil, errors.Join(fmt.Errorf("making a namespace: %w", err), f.close(ctx))
		}
		*name = namespace.Name
	}
	if err := furnish(f); err != nil {
		return nil, errors.Join(err, f.close(ctx))
	}
	var err error
	if f.timelines, err = watch(ctx, b.Cluster, f.namespace, f.bareNamespace); err != nil {
		return nil, errors.Join(err, f.close(ctx))
	}
	return f, nil
}

// furnish makes what is in the namespaces, and the callers.
func (f *field) furnish(ctx context.Context, maxConcurrent int32) error {
	nowhere := framework.MakeClass(onNoNode).With(func(s *v1alpha1.SandboxClassSpec) { s.NodeSelector = map[string]string{"sandbox.omnia/nowhere": ""} })
	registry := framework.MakeToolRegistry("tools", f.namespace)
	objects := []framework.Object{
		serviceAccount(f.namespace, runtimeName+"-facade"), serviceAccount(f.bareNamespace, builderName),
		framework.MakeRuntime(runtimeName, f.namespace).ToolRegistry("tools").MaxConcurrent(maxConcurrent).MaxPerSession(unlimited).
			IdleTimeout(idleTimeout).ReleaseGrace(0).Obj(),
	}
	for name, class := range map[string]*framework.ClassWrapper{
		onFake: framework.MakeClass(onFake).OnFakeNodes(), onReal: framework.MakeClass(onReal).OnRealNodes(), onNoNode: nowhere,
		withPrepare:     framework.MakeClass(withPrepare).OnRealNodes().With(servesTools).With(framework.AsRoot),
		workspaceOnFake: framework.MakeClass(workspaceOnFake).OnFakeNodes().Workspace(),
		workspaceOnReal: framework.MakeClass(workspaceOnReal).OnRealNodes().Workspace(),
		sleepsOnReal:    framework.MakeClass(sleepsOnReal).OnRealNodes().SuspendIdle(),
		connectedOnFake: framework.MakeClass(connectedOnFake).OnFakeNodes().With(framework.Requires("tracker")),
		connectedOnReal: framework.MakeClass(connectedOnReal).OnRealNodes().With(framework.Requires("tracker")),
		connectedTools: framework.MakeClass(connectedTools).OnRealNodes().With(servesTools).
			With(framework.Requires("tracker")),
	} {
		registry.SandboxOf(name, v1alpha1.SandboxClassKind, name).MaxInstances(unlimited).Binds("tracker")
		if f.image != "" {
			class.Image(f.image)
		}
		if f.anyNode && name == onReal {
			class.With(func(s *v1alpha1.SandboxClassSpec) { s.NodeSelector = nil })
		}
		made := class.In(f.namespace)
		f.classes[name] = &made.Spec
		objects = append(objects, made)
	}
	objects = append(objects, registry.SandboxOf(withProject, v1alpha1.SandboxClassKind, workspaceOnReal).TargetPath(project).Obj())
	objects = append(objects, allowed(f.namespace, runtimeName+"-facade",
		rbacv1.PolicyRule{APIGroups: []string{v1alpha1.SchemeGroupVersion.Group}, Resources: []string{"sandboxclaims"}, Verbs: []string{"get"}},
		rbacv1.PolicyRule{APIGroups: []string{v1alpha1.SchemeGroupVersion.Group}, Resources: []string{"sandboxclaims/status"}, Verbs: []string{"patch"}})...)
	objects = append(objects, allowed(f.bareNamespace, builderName,
		rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"services", "pods"}, Verbs: []string{"create", "delete"}},
		rbacv1.PolicyRule{APIGroups: []string{appsv1.GroupName}, Resources: []string{"deployments"}, Verbs: []string{"create", "delete"}},
		rbacv1.PolicyRule{APIGroups: []string{networkingv1.GroupName}, Resources: []string{"networkpolicies"}, Verbs: []string{"create", "delete"}})...)
	if err := errors.Join(f.create(ctx, objects), f.connectAgent(ctx)); err != nil {
		return err
	}
	builder, err := f.AsServiceAccount(ctx, f.bareNamespace, builderName)
	if err != nil {
		return err
	}
	f.builder, err = kubernetes.NewForConfig(builder)
	return err
}

func servesTools(s *v1alpha1.SandboxClassSpec) { s.ToolServer = &v1alpha1.ToolServer{} }

// connectAgent makes the client of the runtime's ServiceAccount.
func (f *field) connectAgent(ctx context.Context) (err error) {
	if f.agentConfig, err = f.AsServiceAccount(ctx, f.namespace, f.runtime+"-facade"); err != nil {
		return err
	}
	f.agent, err = versioned.NewForConfig(f.agentConfig)
	return err
}

func (b *Bench) create(ctx context.Context, objects []framework.Object) error {
	for _, object := range objects {
		if err := b.Client.Create(ctx, object); err != nil {
			return fmt.Errorf("making %T %s: %w", object, object.GetName(), err)
		}
	}
	return nil
}

// direct is the runtime's ServiceAccount past the aggregator; nil if there is no way there.
func (f *field) direct() (versioned.Interface, error) {
	if f.Servers == nil {
		return nil, nil
	}
	return versioned.NewForConfig(f.Servers.List[0].Direct(f.agentConfig))
}

// cleared waits until nothing is left of earlier fields, whose end would burden the next.
func (b *Bench) cleared(ctx context.Context) error {
	for {
		left, err := b.Kube.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: fieldLabel})
		if err != nil || len(left.Items) == 0 {
			return err
		}
		if err := pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}

func (f *field) awaitNoPods(ctx context.Context) error {
	return wait.PollUntilContextCancel(ctx, settlePause, true, func(ctx context.Context) (bool, error) {
		for _, namespace := range []string{f.namespace, f.bareNamespace} {
			pods, err := f.Kube.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{Limit: 1})
			if err != nil || len(pods.Items) > 0 {
				return false, err
			}
		}
		return true, nil
	})
}

// close removes the namespaces, whose objects follow by themselves.
func (f *field) close(ctx context.Context) error {
	if f.timelines != nil {
		f.timelines.close()
	}
	ctx = context.WithoutCancel(ctx)
	var errs []error
	for _, name := range []string{f.namespace, f.bareNamespace} {
		if name != "" {
			errs = append(errs, f.Kube.CoreV1().Namespaces().Delete(ctx, name, metav1.DeleteOptions{}))
		}
	}
	return errors.Join(errs...)
}

func serviceAccount(namespace, name string) *corev1.ServiceAccount {
	return &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
}

// allowed gives a ServiceAccount what the rules say.
func allowed(namespace, account string, rules ...rbacv1.PolicyRule) []framework.Object {
	return []framework.Object{
		&rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: account}, Rules: rules},
		framework.Binding(namespace, account, rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: account}),
	}
}
