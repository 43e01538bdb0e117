package integration

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	nodev1 "k8s.io/api/node/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestNamespace_WithClaims_IsDeleted(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	for i := range 5 {
		w.bound(fmt.Sprintf("s%d", i))
	}
	w.kubectl(t, "delete", "namespace", w.namespace, "--timeout=3m")
}

func TestClaim_Deleted_LeavesNoObject(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claim := w.bound("s")
	require.NoError(t, w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).Delete(t.Context(), claim.Name, metav1.DeleteOptions{}))
	w.noObjects()
}

func TestAgentRuntime_Deleted_LeavesNoClaimAndNoObject(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	w.bound("s")
	_, err := w.Kubectl(t.Context(), "--namespace", w.namespace, "delete", "agentruntime", runtimeName)
	require.NoError(t, err)
	framework.Eventually(t, framework.GoneTimeout, "the runtime's claims are gone", func(ctx context.Context) (*v1alpha1.SandboxClaimList, error) {
		return w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).List(ctx, metav1.ListOptions{})
	}, func(list *v1alpha1.SandboxClaimList) bool { return len(list.Items) == 0 })
	w.noObjects()
}

// The claim stays Bound all the while, and has the address of a Service that was created again.
func TestObject_DeletedOrChangedByHand_ComesBack(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claim := w.bound("s")
	before, name := w.specs(claim), claim.Status.SandboxName
	history := w.Record(t, w.namespace)
	for what, kubectl := range map[string][]string{
		"NetworkPolicy lets everything out": {"patch", "netpol", name, "--type=merge", "--patch", `{"spec":{"egress":[{}]}}`},
		"Service deleted":                   {"delete", "svc", name},
		"EndpointSlice deleted":             {"delete", "endpointslice", name + "-0"},
		"owners of the pod removed":         {"patch", "pod", name + "-0", "--type=merge", "--patch", `{"metadata":{"ownerReferences":null}}`},
	} {
		t.Run(what, func(t *testing.T) {
			w.kubectl(t, kubectl...)
			framework.Eventually(t, framework.Shortly, "all is as it was built", func(context.Context) (map[string]any, error) {
				return w.specs(claim), nil
			}, func(now map[string]any) bool { return equality.Semantic.DeepEqual(before, now) })
		})
	}
	service, err := w.Kube.CoreV1().Services(w.namespace).Get(t.Context(), name, metav1.GetOptions{})
	require.NoError(t, err)
	history.Wait(t, framework.Shortly, "the claim has the new Service's address", func(h *framework.History) bool {
		return h.Now()[claim.Name].Claim.Status.Addresses["mcp"] == service.Spec.ClusterIP+":8080"
	})
	for _, seen := range history.Of(claim.Name) {
		assert.True(t, framework.Bound(seen.Claim))
	}
}

// specs are what matters of a claim's objects as they are; nothing of one that does not exist.
func (w *world) specs(claim *v1alpha1.SandboxClaim) map[string]any {
	ctx, name := w.t.Context(), claim.Status.SandboxName
	specs := map[string]any{}
	if p, err := w.Kube.NetworkingV1().NetworkPolicies(w.namespace).Get(ctx, name, metav1.GetOptions{}); err == nil {
		specs["policy"] = p.Spec
	}
	if s, err := w.Kube.CoreV1().Services(w.namespace).Get(ctx, name, metav1.GetOptions{}); err == nil {
		specs["selector"] = s.Spec.Selector
	}
	if e, err := w.Kube.DiscoveryV1().EndpointSlices(w.namespace).Get(ctx, name+"-0", metav1.GetOptions{}); err == nil {
		specs["endpoints"] = e.Endpoints
	}
	if p, err := w.Kube.CoreV1().Pods(w.namespace).Get(ctx, name+"-0", metav1.GetOptions{}); err == nil {
		specs["pod"], specs["owners"] = p.UID, p.OwnerReferences
	}
	return specs
}

func TestRuntimeClass_Missing_TheClaimWaits_AndIsBoundOnceItIsMade(t *testing.T) {
	w := newWorld(t, func(c *framework.ClassWrapper) {
		c.With(func(s *v1alpha1.SandboxClassSpec) { s.RuntimeClassName = ptr.To(c.Cluster().Name) })
	})
	asked, err := w.acquireNow(w.agent, "s")
	require.NoError(t, err)
	claim := w.Claim(t, w.namespace, asked.ClaimName, func(c *v1alpha1.SandboxClaim) bool { return framework.Reason(c) == v1alpha1.ReasonPodRefused })
	assert.Equal(t, v1alpha1.PhasePending, claim.Status.Phase)
	told, err := w.acquireNow(w.agent, "s")
	require.NoError(t, err)
	for _, message := range []string{framework.Message(claim), told.Message} {
		assert.Contains(t, message, fmt.Sprintf("RuntimeClass %q not found", w.class), "in the words of whoever refuses the pod")
	}
	w.CreateUntilEnd(t, &nodev1.RuntimeClass{ObjectMeta: metav1.ObjectMeta{Name: w.class}, Handler: "runc"})
	w.Claim(t, w.namespace, asked.ClaimName, framework.Bound)
}

func TestClass_Changed_ReachesNewClaimsOnly(t *testing.T) {
	const newerImage = "example.test/newer:1"
	w := newWorld(t, onFakeNodes)
	old := w.bound("old")
	before := w.pod(old)
	w.kubectl(t, "patch", "csbc", w.class, "--type=merge", "--patch", `{"spec":{"image":"`+newerImage+`"}}`)
	sessions := 0
	framework.Eventually(t, framework.NoticeTimeout, "a new claim's sandbox is of the class as it is now", func(context.Context) (string, error) {
		sessions++
		claim := w.bound(fmt.Sprintf("new-%d", sessions))
		image := w.pod(claim).Spec.Containers[0].Image
		return image, w.deleted(claim.Name)
	}, func(image string) bool { return image == newerImage })
	assert.Equal(t, before.UID, w.pod(old).UID, "the running sandbox is left as it is")

	require.NoError(t, w.Kube.CoreV1().Pods(w.namespace).Delete(t.Context(), before.Name, metav1.DeleteOptions{}))
	next := framework.Eventually(t, framework.BoundTimeout, "another pod is in its place", func(ctx context.Context) ([]corev1.Pod, error) {
		return w.PodsOf(ctx, w.namespace, old.UID)
	}, func(pods []corev1.Pod) bool { return len(pods) == 1 && pods[0].UID != before.UID })
	assert.Equal(t, framework.SandboxImage, next[0].Spec.Containers[0].Image, "it is what the claim was admitted with")
}

func TestDelete_Foreground_TheClaimGoesLast(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claim := w.bound("s")
	w.kubectl(t, "patch", "sbx", claim.Status.SandboxName, "--type=json",
		"--patch", `[{"op":"add","path":"/metadata/finalizers/-","value":"example.test/hold"}]`)

	w.kubectl(t, "delete", "sbclaim", claim.Name, "--cascade=foreground", "--wait=false")
	framework.Eventually(t, framework.GoneTimeout, "all but the held Sandbox is gone", w.objects, func(left string) bool {
		return left == "sandbox.sandbox.omnia/"+claim.Status.SandboxName+"\n"
	})
	waits := w.read(claim.Name)
	assert.NotNil(t, waits.DeletionTimestamp)
	assert.Contains(t, waits.Finalizers, v1alpha1.FinalizerForeground)
	assert.Equal(t, claim.UID, waits.UID)

	w.kubectl(t, "patch", "sbx", claim.Status.SandboxName, "--type=merge", "--patch", `{"metadata":{"finalizers":null}}`)
	w.kubectl(t, "wait", "--for=delete", "--timeout=90s", "sbclaim/"+claim.Name)
}

func TestDelete_Orphan_TheSandboxRunsOnUntilItIsDeleted(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claim := w.bound("s")
	pod := w.pod(claim)
	w.kubectl(t, "delete", "sbclaim", claim.Name, "--cascade=orphan")
	policy := w.networkPolicy(claim, "it is there", func(*networkingv1.NetworkPolicy) bool { return true })
	require.NoError(t, w.Client.Delete(t.Context(), policy))
	w.networkPolicy(claim, "the controller goes on with the Sandbox", func(p *networkingv1.NetworkPolicy) bool { return p.UID != policy.UID })
	assert.Equal(t, pod.UID, w.pod(claim).UID)
	w.kubectl(t, "delete", "sbx", claim.Status.SandboxName)
	w.noObjects()
}
