package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/egressproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	noPrivileges = "a sandbox's pod may have no privileges"
	// admitted is how fmt prints the absence of an error.
	admitted = "<nil>"

	// otherCapabilities are all of Linux that full root does not have, and two other ways to name some.
	otherCapabilities = `DAC_READ_SEARCH LINUX_IMMUTABLE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE
		SYS_RAWIO SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE
		AUDIT_CONTROL MAC_OVERRIDE MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE
		ALL net_raw`
)

// fullRootWorld writes a full-root pod with the server's account, in a namespace where only our policy can refuse it.
type fullRootWorld struct {
	*world
	server client.Client
	built  *corev1.Pod
}

func newFullRootWorld(t *testing.T) *fullRootWorld {
	w := &fullRootWorld{world: newWorld(t, onFakeNodes)}
	w.server = client.NewDryRunClient(w.clientOf(framework.SystemNamespace, framework.ServerName))
	box := &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: hostobjects.Name("shell", "uid"), UID: "uid"}}
	box.Spec.Class = framework.MakeClass("").OnFakeNodes().With(framework.WithToolServer).Cluster().Spec.SandboxClassSpec
	box.Spec.Class.FullRoot = true
	box.Spec.ToolsImage = framework.ToolsImage
	w.built = sandboxpod.Pod(box, sandboxpod.PodName(box.Name, 0))
	w.built.OwnerReferences = nil // nobody must delete it for its missing Sandbox
	delete(w.built.Labels, v1alpha1.LabelSandboxUID)
	w.labelNamespace("pod-security.kubernetes.io/enforce=privileged")
	return w
}

func (w *fullRootWorld) labelNamespace(label string) {
	_, err := w.Kubectl(w.t.Context(), "label", "--overwrite", "namespace", w.namespace, label)
	require.NoError(w.t, err)
}

func (w *fullRootWorld) create(change func(*corev1.PodSpec)) error {
	pod := w.built.DeepCopy()
	change(&pod.Spec)
	return w.server.Create(w.t.Context(), pod)
}

// awaitAnswer waits for kube-apiserver, which reads policies, namespaces and RuntimeClasses from caches.
func (w *fullRootWorld) awaitAnswer(want string, change func(*corev1.PodSpec)) {
	w.t.Helper()
	framework.Eventually(w.t, framework.Shortly, "the answer to the pod is "+want, func(context.Context) (string, error) {
		return fmt.Sprint(w.create(change)), nil
	}, func(said string) bool { return strings.Contains(said, want) })
}

func asBuilt(*corev1.PodSpec) {}

func withWorkspaceVolume(namespace string) func(*corev1.PodSpec) {
	return func(p *corev1.PodSpec) {
		source := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: workspacerules.VolumeName(namespace)}
		p.Volumes = append(p.Volumes, corev1.Volume{Name: "workspace", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: source}})
	}
}

func TestServersOwnAccount_FullRoot(t *testing.T) {
	w := newFullRootWorld(t)
	allow := v1alpha1.LabelFullRoot + "=" + v1alpha1.FullRootAllowed
	w.awaitAnswer(allow, asBuilt)
	w.labelNamespace(allow)
	w.awaitAnswer(admitted, asBuilt)

	w.refusesMore(asBuilt)
	for _, hostUsers := range []*bool{nil, new(true)} {
		assert.ErrorContains(t, w.create(func(p *corev1.PodSpec) { p.HostUsers = hostUsers }), "in a user namespace of its own")
	}
	w.refusesADeployment()
	w.acceptsOnlyAListedRuntimeClass()

	// A pod that runs must still get its annotations when the label has gone.
	running := w.built.DeepCopy()
	w.Create(t, running)
	w.built.Name += "1"
	w.labelNamespace(v1alpha1.LabelFullRoot + "=true")
	w.awaitAnswer(allow, asBuilt)
	annotate := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"annotations": {"a": "b"}}}`))
	assert.NoError(t, w.server.Patch(t.Context(), running, annotate))
}

// refusesMore adds each further privilege to a pod that is admitted.
func (w *fullRootWorld) refusesMore(admissible func(*corev1.PodSpec)) {
	main := func(p *corev1.PodSpec) *corev1.SecurityContext { return p.Containers[0].SecurityContext }
	unconfined := &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeUnconfined}
	changes := map[string]func(*corev1.PodSpec){
		"privileged":                  func(p *corev1.PodSpec) { main(p).Privileged = new(true) },
		"the workspace volume":        withWorkspaceVolume(w.namespace),
		"the default capabilities":    func(p *corev1.PodSpec) { main(p).Capabilities.Drop = nil },
		"no seccomp":                  func(p *corev1.PodSpec) { p.SecurityContext.SeccompProfile = unconfined },
		"no seccomp in the container": func(p *corev1.PodSpec) { main(p).SeccompProfile = unconfined },
		"an init container as full root": func(p *corev1.PodSpec) {
			p.InitContainers[0].SecurityContext = main(p)
		},
		"a second container as full root": func(p *corev1.PodSpec) {
			p.Containers = append(p.Containers, corev1.Container{Name: "second", Image: "i", SecurityContext: main(p)})
		},
	}
	for capability := range strings.FieldsSeq(otherCapabilities) {
		changes[capability] = func(p *corev1.PodSpec) {
			main(p).Capabilities.Add = append(main(p).Capabilities.Add, corev1.Capability(capability))
		}
	}
	for name, change := range changes {
		err := w.create(func(p *corev1.PodSpec) {
			admissible(p)
			change(p)
		})
		assert.ErrorContains(w.t, err, noPrivileges, name)
	}
}

// refusesADeployment starts from an egress proxy's, which is the only one that the server may write.
func (w *fullRootWorld) refusesADeployment() {
	namespace := &corev1.Namespace{}
	require.NoError(w.t, w.Client.Get(w.t.Context(), client.ObjectKey{Name: w.namespace}, namespace))
	proxy := egressproxy.Proxy{Namespace: namespace, Egress: &v1alpha1.SandboxEgress{Proxy: "egress-aaaaaaaaaaaaa"}}
	proxy.Image = framework.EgressImage
	require.NoError(w.t, w.server.Create(w.t.Context(), proxy.Deployment()), "as the server builds it")

	for name, podContext := range map[string]*corev1.PodSecurityContext{
		"as root": w.built.Spec.SecurityContext, "only with root's capabilities": proxy.Deployment().Spec.Template.Spec.SecurityContext,
	} {
		forged := proxy.Deployment()
		pod := &forged.Spec.Template.Spec
		pod.HostUsers = new(false)
		pod.SecurityContext = podContext
		pod.Containers[0].Name = v1alpha1.SandboxContainer
		pod.Containers[0].SecurityContext = w.built.Spec.Containers[0].SecurityContext
		assert.ErrorContains(w.t, w.server.Create(w.t.Context(), forged), noPrivileges, name)
	}
}

func (w *fullRootWorld) acceptsOnlyAListedRuntimeClass() {
	listed, other := w.runtimeClass("listed"), w.runtimeClass("other")
	standingIn := func(name string) func(*corev1.PodSpec) {
		return func(p *corev1.PodSpec) {
			p.RuntimeClassName = &name
			p.HostUsers = nil
		}
	}
	w.awaitAnswer(noPrivileges, standingIn(listed))
	w.listInPolicy(listed)
	w.awaitAnswer(admitted, standingIn(listed))
	w.awaitAnswer(noPrivileges, standingIn(other))
	w.refusesMore(standingIn(listed))
}

func (w *fullRootWorld) runtimeClass(name string) string {
	class := &nodev1.RuntimeClass{ObjectMeta: metav1.ObjectMeta{Name: name + "-" + w.namespace}, Handler: "runc"}
	w.Create(w.t, class)
	w.t.Cleanup(func() { assert.NoError(w.t, w.Client.Delete(context.WithoutCancel(w.t.Context()), class)) })
	return class.Name
}

// listInPolicy changes the policy as the chart does, until the test ends. No other test has that RuntimeClass.
func (w *fullRootWorld) listInPolicy(runtimeClass string) {
	ctx, policy := context.WithoutCancel(w.t.Context()), &admissionregistrationv1.ValidatingAdmissionPolicy{}
	require.NoError(w.t, w.Client.Get(ctx, client.ObjectKey{Name: "omnia-sandboxes"}, policy))
	i := slices.IndexFunc(policy.Spec.Variables, func(v admissionregistrationv1.Variable) bool {
		return v.Name == "fullRootRuntimeClasses"
	})
	require.GreaterOrEqual(w.t, i, 0)
	set := func(expression string) {
		patch := fmt.Appendf(nil, `[{"op": "replace", "path": "/spec/variables/%d/expression", "value": %q}]`, i, expression)
		require.NoError(w.t, w.Client.Patch(ctx, policy.DeepCopy(), client.RawPatch(types.JSONPatchType, patch)))
	}
	w.t.Cleanup(func() { set(policy.Spec.Variables[i].Expression) })
	set(fmt.Sprintf("[%q]", runtimeClass))
}
