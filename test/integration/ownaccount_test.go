package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/keystore"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// asNew is an object of a sandbox, as if the server were about to create it.
func asNew[T client.Object](object T) T {
	out := object.DeepCopyObject().(T)
	out.SetName(out.GetName() + "1")
	out.SetUID("")
	out.SetResourceVersion("")
	out.SetManagedFields(nil)
	return out
}

// Whoever has the server's token gets no further by it than to sandboxes.
func TestServersOwnAccount_WritesNothingButSandboxes(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	_, err := w.Kubectl(t.Context(), "label", "--overwrite", "namespace", w.namespace, "pod-security.kubernetes.io/enforce=privileged")
	require.NoError(t, err, "as most namespaces have it, so that the policy alone refuses")
	claim := w.bound("s")
	server := w.clientOf(framework.SystemNamespace, framework.ServerName)

	pod, service, policy := w.pod(claim), &corev1.Service{}, &networkingv1.NetworkPolicy{}
	key := client.ObjectKey{Namespace: w.namespace, Name: claim.Status.SandboxName}
	require.NoError(t, w.Client.Get(t.Context(), key, service))
	require.NoError(t, w.Client.Get(t.Context(), key, policy))
	slice := &discoveryv1.EndpointSlice{}
	require.NoError(t, w.Client.Get(t.Context(), client.ObjectKeyFromObject(pod), slice))

	create := func(object client.Object) error { return server.Create(t.Context(), object, client.DryRunAll) }
	podWith := func(change func(*corev1.Pod)) client.Object {
		forged := asNew(pod)
		forged.Spec.NodeName = ""
		change(forged)
		return forged
	}
	probedBy := func(probe corev1.ProbeHandler) client.Object {
		return podWith(func(p *corev1.Pod) { p.Spec.Containers[0].ReadinessProbe = &corev1.Probe{ProbeHandler: probe} })
	}
	startedBy := func(probe corev1.ProbeHandler) client.Object {
		return podWith(func(p *corev1.Pod) { p.Spec.Containers[0].StartupProbe = &corev1.Probe{ProbeHandler: probe} })
	}
	privileged := func(p *corev1.Pod) {
		p.Spec.Containers[0].SecurityContext.Privileged, p.Spec.Containers[0].SecurityContext.AllowPrivilegeEscalation = ptr.To(true), ptr.To(true)
	}
	asRoot := func(hostUsers *bool) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Spec.HostUsers = hostUsers
			p.Spec.SecurityContext.RunAsNonRoot, p.Spec.SecurityContext.RunAsUser = ptr.To(false), ptr.To[int64](0)
		}
	}
	// Kubernetes enforces a policy a moment after it was created.
	framework.Eventually(t, framework.Shortly, "the policy is in force", func(context.Context) (bool, error) {
		return apierrors.IsForbidden(create(podWith(privileged))), nil
	}, func(refused bool) bool { return refused })

	for name, forged := range map[string]struct {
		object client.Object
		says   string
	}{
		"a privileged pod":              {podWith(privileged), "may have no privileges"},
		"a pod as root":                 {podWith(func(p *corev1.Pod) { p.Spec.SecurityContext.RunAsNonRoot = nil }), "may have no privileges"},
		"root without a user namespace": {podWith(asRoot(nil)), "as root only in a user namespace"},
		"root with the node's users":    {podWith(asRoot(ptr.To(true))), "as root only in a user namespace"},
		"root on the workspace volume": {podWith(func(p *corev1.Pod) {
			asRoot(ptr.To(false))(p)
			p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: "workspace", VolumeSource: corev1.VolumeSource{
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "workspace-" + p.Namespace + "-content"},
			}})
		}), "without the workspace volume"},
		"a pod with a capability": {podWith(func(p *corev1.Pod) {
			p.Spec.Containers[0].SecurityContext.Capabilities.Add = []corev1.Capability{"NET_ADMIN"}
		}), "may have no privileges"},
		"a privileged init container":          {podWith(func(p *corev1.Pod) { p.Spec.InitContainers = []corev1.Container{{Name: "i", Image: "i"}} }), "may have no privileges"},
		"a pod in the node's network":          {podWith(func(p *corev1.Pod) { p.Spec.HostNetwork, p.Spec.SecurityContext.Sysctls = true, nil }), "may not use the network, the processes or the ports of its node"},
		"a pod whose probe connects to others": {probedBy(corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Host: "10.0.0.1", Port: intstr.FromInt32(80)}}), "may not use the network"},
		"a pod whose probe asks others":        {probedBy(corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Host: "10.0.0.1", Port: intstr.FromInt32(80)}}), "may not use the network"},
		"a pod whose startup probe asks others": {startedBy(corev1.ProbeHandler{
			HTTPGet: &corev1.HTTPGetAction{Host: "10.0.0.1", Port: intstr.FromInt32(80)}}), "may not use the network"},
		"a pod whose startup probe connects": {startedBy(corev1.ProbeHandler{
			TCPSocket: &corev1.TCPSocketAction{Host: "10.0.0.1", Port: intstr.FromInt32(80)}}), "may not use the network"},
		"a pod on a node of its choice": {podWith(func(p *corev1.Pod) { p.Spec.NodeName = pod.Spec.NodeName }),
			"may not choose its node"},
		"a pod that sees all processes": {podWith(func(p *corev1.Pod) { p.Spec.HostPID = true }),
			"may not use the network, the processes or the ports of its node"},
		"a pod with a folder of the node": {podWith(func(p *corev1.Pod) {
			p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: "node", VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/"}}})
		}), "only emptyDir volumes"},
		"a pod that reads a Secret": {podWith(func(p *corev1.Pod) {
			p.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "s"}}}}
		}), "no token, Secret or ConfigMap"},
		"a pod with a token": {podWith(func(p *corev1.Pod) { p.Spec.AutomountServiceAccountToken = nil }), "no token, Secret or ConfigMap"},
		"a pod of another account": {podWith(func(p *corev1.Pod) {
			p.Spec.ServiceAccountName, p.Spec.DeprecatedServiceAccount = runtimeName+"-facade", ""
		}), "no token, Secret or ConfigMap"},
		"a pod that is no sandbox's": {podWith(func(p *corev1.Pod) { p.Labels, p.OwnerReferences = nil, nil }), "this is no sandbox's object"},
		"a pod in kube-system":       {podWith(func(p *corev1.Pod) { p.Namespace = metav1.NamespaceSystem }), "there are no sandboxes in kube-system"},
		"a pod beside the server":    {podWith(func(p *corev1.Pod) { p.Namespace = framework.SystemNamespace }), "there are no sandboxes in kube-system and sandbox-system"},
	} {
		t.Run(name, func(t *testing.T) {
			err := create(forged.object)
			require.True(t, apierrors.IsForbidden(err), "%v", err)
			assert.Contains(t, err.Error(), forged.says)
		})
	}
	require.NoError(t, create(podWith(func(*corev1.Pod) {})), "as the server builds it")
	require.NoError(t, create(podWith(asRoot(ptr.To(false)))), "root in a user namespace")

	t.Run("another image in a pod", func(t *testing.T) {
		changed := pod.DeepCopy()
		changed.Spec.Containers[0].Image = "another"
		require.ErrorContains(t, server.Patch(t.Context(), changed, client.MergeFrom(pod), client.DryRunAll), "may not be changed")
	})
	t.Run("the deletion of somebody else's pod", func(t *testing.T) {
		bare := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "theirs"}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "i"}}}}
		bare.Spec.NodeSelector = map[string]string{"no": "node"}
		require.NoError(t, w.Client.Create(t.Context(), bare))
		require.ErrorContains(t, server.Delete(t.Context(), bare, client.DryRunAll), "this is no sandbox's object")
	})
	t.Run("a Service that leads elsewhere", func(t *testing.T) {
		forged := asNew(service)
		forged.Spec.ClusterIP, forged.Spec.ClusterIPs = "", nil
		require.NoError(t, create(forged.DeepCopy()))
		forged.Spec.ExternalIPs = []string{"203.0.113.1"}
		require.ErrorContains(t, create(forged), "no address outside of the cluster")
	})
	t.Run("endpoints of somebody else's Service", func(t *testing.T) {
		forged := asNew(slice)
		require.NoError(t, create(forged.DeepCopy()))
		forged.Labels[discoveryv1.LabelServiceName] = "theirs"
		require.ErrorContains(t, create(forged), "must belong to its Service")
	})
	t.Run("a NetworkPolicy for every pod", func(t *testing.T) {
		forged := asNew(policy)
		require.NoError(t, create(forged.DeepCopy()))
		forged.Spec.PodSelector = metav1.LabelSelector{}
		require.ErrorContains(t, create(forged), "may select only its pod")
	})
}

func TestServersOwnAccount_GetsNoOtherVolumeAndNoOtherLog(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	config, err := w.AsServiceAccount(t.Context(), framework.SystemNamespace, framework.ServerName)
	require.NoError(t, err)
	server, err := client.New(config, client.Options{Scheme: w.Client.Scheme(), DryRun: ptr.To(true)})
	require.NoError(t, err)
	volume, err := workspacepod.Volume(framework.MakeWorkspace(w.namespace), "")
	require.NoError(t, err)
	framework.Eventually(t, framework.Shortly, "the policy refuses a volume of another name", func(ctx context.Context) (bool, error) {
		return apierrors.IsForbidden(server.Create(ctx, asNew(volume))), nil
	}, func(refused bool) bool { return refused })
	for name, source := range map[string]corev1.PersistentVolumeClaimSpec{
		"a volume by its name":   {VolumeName: "theirs"},
		"a volume by its labels": {Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"of": "them"}}},
		"a clone":                {DataSource: &corev1.TypedLocalObjectReference{Kind: "PersistentVolumeClaim", Name: "theirs"}},
		"a populated volume":     {DataSourceRef: &corev1.TypedObjectReference{APIGroup: ptr.To("example.test"), Kind: "Backup", Name: "theirs"}},
	} {
		source.AccessModes, source.Resources = volume.Spec.AccessModes, volume.Spec.Resources
		forged := &corev1.PersistentVolumeClaim{ObjectMeta: volume.ObjectMeta, Spec: source}
		require.ErrorContains(t, server.Create(t.Context(), forged), "new and empty", name)
	}
	require.NoError(t, server.Create(t.Context(), volume), "as the server builds it")
	require.ErrorContains(t, server.Update(t.Context(), volume), "cannot update")
	require.ErrorContains(t, server.Delete(t.Context(), volume), "cannot delete")

	pod := workspacepod.Pod(volume, framework.ToolsImage, workspacepod.Job{Command: task.CommandPromote})
	require.NoError(t, server.Create(t.Context(), pod.DeepCopy()), "as the server builds it")
	pod.Spec.Volumes[0].PersistentVolumeClaim.ClaimName = "theirs"
	require.ErrorContains(t, server.Create(t.Context(), pod), "beside its namespace's workspace volume")

	pods := kubernetes.NewForConfigOrDie(config).CoreV1().Pods(w.namespace)
	for name, want := range map[string]metav1.StatusReason{pod.Name: metav1.StatusReasonNotFound, "theirs": metav1.StatusReasonForbidden} {
		err := pods.GetLogs(name, &corev1.PodLogOptions{}).Do(t.Context()).Error()
		assert.Equal(t, want, apierrors.ReasonForError(err), "the log of pod %s: %v", name, err)
	}
}

func TestServersOwnAccount_WritesOnlyTheSecretsOfSessions(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	ctx, server := t.Context(), client.NewDryRunClient(w.clientOf(framework.SystemNamespace, framework.ServerName))
	session := framework.MakeSession("s", w.namespace, "coder")
	session.UID = "uid"
	secret := sandboxpod.InputSecret(session, "namespace", "task", nil)
	const notOurs = "this is no agent session's Secret"
	theirs := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "their-aaaaaaaaaaaaa-omnia-token"}}
	w.Create(t, theirs)
	framework.Eventually(t, framework.Shortly, "the policy refuses to delete another's Secret", func(ctx context.Context) (string, error) {
		return fmt.Sprint(server.Delete(ctx, theirs)), nil
	}, func(said string) bool { return strings.Contains(said, notOurs) })
	theirs.Labels = secret.Labels
	require.ErrorContains(t, server.Update(ctx, theirs), notOurs, "labelling it does not make it the server's")
	require.ErrorContains(t, server.List(ctx, &corev1.SecretList{}, client.InNamespace(w.namespace)), "cannot list")

	require.NoError(t, server.Create(ctx, secret.DeepCopy()), "as the server builds it")
	for name, change := range map[string]func(*corev1.Secret){
		"another name":   func(s *corev1.Secret) { s.Name = "argocd-notifications-token" },
		"in kube-system": func(s *corev1.Secret) { s.Namespace = metav1.NamespaceSystem },
		"a ServiceAccount's token": func(s *corev1.Secret) {
			s.Type, s.Annotations = corev1.SecretTypeServiceAccountToken, map[string]string{corev1.ServiceAccountNameKey: "default"}
		},
	} {
		forged := secret.DeepCopy()
		change(forged)
		assert.ErrorContains(t, server.Create(ctx, forged), notOurs, name)
	}
	secret.OwnerReferences = nil // or the garbage collector would delete it
	w.Create(t, secret)
	require.NoError(t, errors.Join(server.Update(ctx, secret), server.Delete(ctx, secret)))
	for _, name := range []string{keystore.SecretName, framework.ServingCertSecret} {
		own := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: framework.SystemNamespace, Name: name}}
		require.NoError(t, server.Update(ctx, own))
		require.ErrorContains(t, server.Delete(ctx, own), "the only Secrets")
	}
}

func TestServersOwnAccount_GivesABrowsersTokenOnlyToItsInitContainer(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	server := client.NewDryRunClient(w.clientOf(framework.SystemNamespace, framework.ServerName))
	_, box := setuptest.Enrolment()
	box.Namespace, box.UID = w.namespace, "uid"
	with := func(change func(spec *corev1.PodSpec, identity *corev1.ProjectedVolumeSource)) *corev1.Pod {
		pod := sandboxpod.Pod(box, box.Name+"-0")
		change(&pod.Spec, pod.Spec.Volumes[len(pod.Spec.Volumes)-1].Projected)
		return pod
	}
	for _, forged := range []*corev1.Pod{
		with(func(p *corev1.PodSpec, _ *corev1.ProjectedVolumeSource) {
			p.Containers[0].VolumeMounts = p.InitContainers[0].VolumeMounts
		}),
		with(func(_ *corev1.PodSpec, v *corev1.ProjectedVolumeSource) {
			v.Sources[0].ServiceAccountToken.Audience = ""
		}),
		with(func(_ *corev1.PodSpec, v *corev1.ProjectedVolumeSource) {
			v.Sources[0] = corev1.VolumeProjection{Secret: &corev1.SecretProjection{LocalObjectReference: corev1.LocalObjectReference{Name: "theirs"}}}
		}),
	} {
		framework.Eventually(t, framework.Shortly, "the policy refuses it", func(ctx context.Context) (string, error) {
			return fmt.Sprint(server.Create(ctx, forged.DeepCopy())), nil
		}, func(said string) bool { return strings.Contains(said, "no token, Secret or ConfigMap") })
	}
	require.NoError(t, server.Create(t.Context(), with(func(*corev1.PodSpec, *corev1.ProjectedVolumeSource) {})), "as the server builds it")
}

func TestServersOwnAccount_GivesAnAgentOnlyItsOwnSession(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	ctx, server := t.Context(), client.NewDryRunClient(w.clientOf(framework.SystemNamespace, framework.ServerName))
	box := &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: hostobjects.Name("coder", "uid"), UID: "uid"}}
	box.Spec.Class.Image, box.Spec.Agent = framework.SandboxImage, &v1alpha1.SandboxAgent{Delivery: v1alpha1.DeliverySecrets, Env: []string{"A"}}
	pod := sandboxpod.Pod(box, sandboxpod.PodName(box.Name, 0))
	pod.OwnerReferences = nil // nobody must delete it for its missing Sandbox
	delete(pod.Labels, v1alpha1.LabelSandboxUID)
	with := func(change func(*corev1.PodSpec)) *corev1.Pod {
		out := pod.DeepCopy()
		change(&out.Spec)
		return out
	}
	mounting := func(source corev1.VolumeProjection) *corev1.Pod {
		volume := corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{source}}}
		return with(func(p *corev1.PodSpec) {
			p.Volumes = append(p.Volumes, corev1.Volume{Name: "more", VolumeSource: volume})
		})
	}
	framework.Eventually(t, framework.Shortly, "the policy refuses the same to a pod that is no agent's", func(ctx context.Context) (string, error) {
		return fmt.Sprint(server.Create(ctx, with(func(p *corev1.PodSpec) { p.Containers[0].Name = "sandbox" }))), nil
	}, func(said string) bool { return strings.Contains(said, "no token, Secret or ConfigMap") })
	require.NoError(t, server.Create(ctx, pod.DeepCopy()), "as the server builds it")
	other := corev1.LocalObjectReference{Name: sandboxpod.InputSecretName(hostobjects.Name("coder", "other"))}
	for name, forged := range map[string]*corev1.Pod{
		"another session's Secret": mounting(corev1.VolumeProjection{Secret: &corev1.SecretProjection{LocalObjectReference: other}}),
		"a ConfigMap":              mounting(corev1.VolumeProjection{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: other}}),
		"a token for Kubernetes":   mounting(corev1.VolumeProjection{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Path: "t"}}),
		"another session's variable": with(func(p *corev1.PodSpec) {
			p.Containers[0].Env = []corev1.EnvVar{{Name: "A", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{LocalObjectReference: other, Key: "k"}}}}
		}),
	} {
		assert.ErrorContains(t, server.Create(ctx, forged), "only the two Secrets of its own session", name)
	}

	w.Create(t, pod)
	patch := func(change func(*corev1.PodSpec)) error {
		return server.Patch(ctx, with(change), client.MergeFrom(pod))
	}
	require.NoError(t, patch(func(p *corev1.PodSpec) { p.SchedulingGates, p.ActiveDeadlineSeconds = nil, ptr.To[int64](60) }))
	for name, change := range map[string]func(*corev1.PodSpec){
		"the image": func(p *corev1.PodSpec) { p.Containers[0].Image = "another" },
		"a toleration": func(p *corev1.PodSpec) {
			p.Tolerations = append(p.Tolerations, corev1.Toleration{Operator: corev1.TolerationOpExists})
		},
		"its node": func(p *corev1.PodSpec) { p.NodeSelector = labels.Merge(p.NodeSelector, labels.Set{"a": "b"}) },
	} {
		assert.ErrorContains(t, patch(change), "may not be changed", name)
	}
}
