package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/egressproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/probepod"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// connectedWorld has a sandbox on fake nodes that requires the Connection tracker, which does not exist yet. Its proxy runs on the real node.
func connectedWorld(t *testing.T) (*world, *v1alpha1.Connection) {
	w := &world{Cluster: shared.cluster, servers: shared.servers, t: t, namespace: shared.cluster.Namespace(t)}
	w.Create(t, w.servers.PodPortsPolicy(w.namespace), framework.MakeClass("shell").OnFakeNodes().With(framework.Requires("tracker")).In(w.namespace))
	w.agent = w.AgentWith(t, runtimeName, framework.MakeToolRegistry("tools", w.namespace).SandboxOf("shell", v1alpha1.SandboxClassKind, "shell").Binds("tracker", "unused"))
	return w, (&framework.Tracker{}).Connection(w.namespace)
}

func merge(patch string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(patch)) }

func (w *world) clientOf(namespace, account string) client.Client {
	config, err := w.AsServiceAccount(w.t.Context(), namespace, account)
	require.NoError(w.t, err)
	out, err := client.New(config, client.Options{Scheme: w.Client.Scheme()})
	require.NoError(w.t, err)
	return out
}

func TestConnection_WhoeverWritesItsSpec_MustBeAllowedToGetItsSecrets(t *testing.T) {
	w, connection := connectedWorld(t)
	ctx := t.Context()
	w.Create(t, &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "secret"}, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"secrets"}, ResourceNames: []string{"tracker"}, Verbs: []string{"get"}},
	}})
	w.bind(t, "owner", rbacv1.RoleRef{Kind: "Role", Name: "secret"})
	w.mayOnce(t, "owner", authorizationv1.ResourceAttributes{Verb: "get", Resource: "secrets", Name: "tracker"})
	for _, account := range []string{"owner", "thief"} {
		w.ServiceAccount(t, w.namespace, account)
		w.bind(t, account, rbacv1.RoleRef{Kind: "ClusterRole", Name: "omnia-sandboxes:class-editor"})
		w.mayOnce(t, account, authorizationv1.ResourceAttributes{Verb: "create", Group: v1alpha1.GroupName, Resource: "connections"})
	}
	owner, thief := w.clientOf(w.namespace, "owner"), w.clientOf(w.namespace, "thief")
	refused := func(err error, secret string) {
		t.Helper()
		require.True(t, apierrors.IsForbidden(err), "%v", err)
		assert.ErrorContains(t, err, "you may not get Secret "+w.namespace+"/"+secret+": ask for permission to get it, or omit credentials")
	}
	const elsewhere, stolen = `{"spec":{"hosts":["thief.example.com"]}}`, `"credentials":[{"type":"Bearer","secretRef":{"name":"theirs","key":"k"}}]`

	refused(thief.Create(ctx, connection.DeepCopy()), "tracker")
	applied := `{"apiVersion":"sandbox.omnia/v1alpha1","kind":"Connection","metadata":{"name":"tracker"},"spec":{"hosts":["a.example.com"],` + stolen + `}}`
	refused(thief.Patch(ctx, connection.DeepCopy(), client.RawPatch(types.ApplyPatchType, []byte(applied)), client.FieldOwner("thief")), "theirs")
	require.NoError(t, owner.Create(ctx, connection))
	refused(thief.Patch(ctx, connection, merge(elsewhere)), "tracker")
	refused(owner.Patch(ctx, connection, merge(`{"spec":{`+stolen+`}}`)), "theirs")
	require.NoError(t, w.Client.Status().Patch(ctx, connection, merge(elsewhere)))
	require.NoError(t, thief.Patch(ctx, connection, merge(`{"metadata":{"labels":{"a":"b"}}}`)))
	table, err := w.Kubectl(ctx, "--namespace", w.namespace, "get", "conn")
	require.NoError(t, err)
	assert.Regexp(t, `NAME +HOSTS +TLS +CREDENTIALS +READY +AGE\ntracker +tracker.example.com +Inspect +Bearer +Unknown`, table)
	require.NoError(t, thief.Patch(ctx, connection, merge(`{"spec":{"credentials":null}}`)))
	assert.EqualValues(t, 2, connection.Generation)
}

func TestConnection_FromARefusalThroughAPoolToNothingLeft(t *testing.T) {
	w, connection := connectedWorld(t)
	ctx := t.Context()
	require.NoError(t, w.LoadImages(ctx, map[string]image.Spec{"./cmd/sandbox-egress": {Reference: framework.EgressImage}}))
	_, err := w.acquire(w.agent, "s")
	require.Equal(t, v1alpha1.StatusReasonConnectionNotFound, apierrors.ReasonForError(err), "%v", err)

	none := corev1.ResourceList{corev1.ResourcePods: resource.MustParse("0")}
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "none"}, Spec: corev1.ResourceQuotaSpec{Hard: none}}
	w.Create(t, quota, connection)
	framework.Eventually(t, framework.NoticeTimeout, "the quota is in force", func(ctx context.Context) (bool, error) {
		return apierrors.IsForbidden(w.Client.Create(ctx, framework.AgentPod(w.namespace, "any", "", nil), client.DryRunAll)), nil
	}, func(refused bool) bool { return refused })
	first, err := w.acquireNow(w.agent, "first")
	require.NoError(t, err)
	w.Claim(t, w.namespace, first.ClaimName, func(c *v1alpha1.SandboxClaim) bool {
		return framework.Reason(c) == v1alpha1.ReasonWaitingForEgressProxy && strings.Contains(framework.Message(c), "exceeded quota: none")
	})
	require.NoError(t, w.Client.Delete(ctx, quota))
	claim := w.Claim(t, w.namespace, first.ClaimName, framework.Bound)
	assert.Equal(t, []v1alpha1.ConnectionBinding{{Role: "tracker", Connection: "tracker"}}, claim.Spec.Connections)
	assert.True(t, apimeta.IsStatusConditionTrue(claim.Status.Conditions, v1alpha1.ConditionInsecureEgressTestHosts))

	w.Create(t, framework.MakePool(w.namespace, runtimeName, "shell", 2))
	free := w.FreeSandboxes(t, w.namespace, 2)
	assert.Equal(t, w.pod(claim).Labels[v1alpha1.LabelEgress], free[0].ProxyName())
	assert.Contains(t, []string{free[0].Name, free[1].Name}, w.bound("warm").Status.SandboxName)
	require.NoError(t, w.Client.Patch(ctx, connection, merge(`{"spec":{"hosts":["tracker.example.com","more.example.com"]}}`)))
	framework.Eventually(t, framework.PodTimeout, "only the two in use have the old hosts", func(ctx context.Context) (*v1alpha1.SandboxList, error) {
		return w.Sandbox.SandboxV1alpha1().Sandboxes(w.namespace).List(ctx, metav1.ListOptions{FieldSelector: "spec.egress.proxy=" + free[0].ProxyName()})
	}, func(old *v1alpha1.SandboxList) bool { return len(old.Items) == 2 })
	assert.Contains(t, w.pod(w.bound("later")).Spec.HostAliases[0].Hostnames, "more.example.com")

	_, err = w.Kubectl(ctx, "--namespace", w.namespace, "delete", "conn,sbclaim", "--all")
	require.NoError(t, err)
	framework.Eventually(t, framework.GoneTimeout, "the free Sandboxes and both proxies have gone", func(ctx context.Context) (string, error) {
		return w.Kubectl(ctx, "--namespace", w.namespace, "get", "deployments,services,networkpolicies,pdb", "--selector", v1alpha1.LabelSandboxUID, "--output=name")
	}, func(left string) bool { return left == "" })
}

func TestServersOwnAccount_WritesOnlyProxiesTheProbeAndItsKeys(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	server := client.NewDryRunClient(w.clientOf(framework.SystemNamespace, framework.ServerName))
	p := &egressproxy.Proxy{Namespace: &metav1.ObjectMeta{Name: w.namespace, UID: "uid"}, Egress: &v1alpha1.SandboxEgress{Proxy: "egress-aaaaaaaaaaaaa"},
		ProxySettings: egressproxy.ProxySettings{Image: framework.EgressImage}, Server: hostobjects.PodEndpoint{TargetPort: 8083}}
	probe := func() *corev1.Pod {
		return probepod.PolicyProbe(framework.SystemNamespace, framework.ToolsImage, p.Server).Pod
	}
	dns := probepod.DNSProbe(framework.SystemNamespace, framework.ToolsImage, p.Server, nil)
	ofHost := func(proxy string) client.Object {
		return changed(p.Service(""), func(s *corev1.Service) { s.Name = proxy + "-15" })
	}
	for _, built := range []client.Object{
		p.Deployment(), p.Service(""), ofHost(p.Egress.Proxy), p.NetworkPolicy(), p.Budget(),
		probe(), dns.Pod, dns.Policy,
	} {
		require.NoError(t, client.IgnoreAlreadyExists(server.Create(t.Context(), built)), "as the server builds it")
	}
	running := func(change func(*corev1.PodSpec)) client.Object {
		return changed(p.Deployment(), func(d *appsv1.Deployment) { change(&d.Spec.Template.Spec) })
	}
	for forged, says := range map[client.Object]string{
		ofHost("egress-bbbbbbbbbbbbb"): "may have no selector",
		asNew(p.Deployment()):          "only the Deployment and the PodDisruptionBudget of an egress proxy",
		changed(p.Budget(), func(b *policyv1.PodDisruptionBudget) { b.Spec.Selector = &metav1.LabelSelector{} }): "which select only its pods",
		changed(p.Service(""), func(s *corev1.Service) { s.Spec.Selector = map[string]string{"app": "theirs"} }): "may have no selector",
		changed(p.Deployment(), func(d *appsv1.Deployment) { d.Namespace = metav1.NamespaceSystem }):             "there are no sandboxes in kube-system",
		changed(probe(), func(pod *corev1.Pod) { pod.Labels["app.kubernetes.io/name"] = framework.ServerName }):  "there are no sandboxes in kube-system",
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: framework.SystemNamespace, Name: "another"}}:     "the only Secret",

		running(func(s *corev1.PodSpec) { s.HostPID = true }):                                                    "the processes",
		running(func(s *corev1.PodSpec) { s.NodeName = "control-plane" }):                                        "may not choose its node",
		running(func(s *corev1.PodSpec) { s.Containers[0].SecurityContext = nil }):                               "no privileges",
		running(func(s *corev1.PodSpec) { s.ServiceAccountName = "admin" }):                                      "no token",
		running(func(s *corev1.PodSpec) { s.Volumes[0].Projected.Sources[0].ServiceAccountToken.Audience = "" }): "a token that the Kubernetes API refuses",
		running(func(s *corev1.PodSpec) {
			s.Volumes[1].VolumeSource = corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/"}}
		}): "may mount only Secrets",
	} {
		framework.Eventually(t, framework.Shortly, says, func(ctx context.Context) (string, error) { // a policy is enforced a moment after it was created
			return fmt.Sprint(server.Create(ctx, forged.DeepCopyObject().(client.Object))), nil
		}, func(said string) bool { return strings.Contains(said, says) })
	}
}

func changed[T any](object T, change func(T)) T {
	change(object)
	return object
}
