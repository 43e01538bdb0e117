package sandboxes

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestConnections_ThePodWaitsForTheProxy_WhichKnowsItsAddressWhileItRuns(t *testing.T) {
	w := newWorld(t, setuptest.Connect)
	w.Create(setuptest.Connection(), setuptest.ServerService())
	require.NoError(t, setup.IndexByProxy(t.Context(), w.Own.Cache))
	proxy := w.sandbox().ProxyName()
	w.Settle(w.proxies, proxy)
	w.Settle(w.r, proxy) // its objects are not those of a Sandbox that is gone
	w.settle()
	assert.Equal(t, v1alpha1.ReasonWaitingForEgressProxy, w.ready().Reason)
	w.assertExist(false, false, true, true)

	running := setuptest.Update(w.World, proxy, &appsv1.Deployment{}, func(d *appsv1.Deployment) { d.Status.AvailableReplicas = 1 })
	assert.Equal(t, setup.Named(setuptest.Namespace, w.name), w.r.usingProxy(t.Context(), running))
	w.settle()
	pod := w.pod("-0", func(pod *corev1.Pod) { pod.Status.PodIPs = []corev1.PodIP{{IP: "10.1.0.1"}} })
	w.settle()
	assert.Equal(t, []string{"10.1.0.1"}, w.status().PodIPs, "before it is ready")
	assert.Equal(t, pod.Spec.HostAliases[0].IP, w.status().EgressAddress)
	policy := &networkingv1.NetworkPolicy{}
	require.True(t, w.Read(w.name, policy))
	assert.Subset(t, policy.Spec.Egress, policies.ToProxyAddress(w.status().EgressAddress))

	setuptest.Update(w.World, proxy, &corev1.Service{}, func(s *corev1.Service) { s.Spec.ClusterIP = "10.0.0.200" })
	w.settle()
	assert.Equal(t, v1alpha1.ReasonEgressProxyMoved, v1alpha1.Warnings(w.status().Conditions)[0].Reason)
	w.pod("-0", evicted)
	w.settle()
	assert.Empty(t, w.status().PodIPs)
	assert.Empty(t, v1alpha1.Warnings(w.status().Conditions))
}

func TestAwaitingThePolicy_WhatPrepareSays_IsReported(t *testing.T) {
	w := newWorld(t)
	found := canary.NotEnforced
	w.found.Enforcement, w.r.Network.Await = func() canary.Enforcement { return found }, lifecycle.AwaitAuto
	w.settle()
	assert.Equal(t, v1alpha1.ReasonEgressNotIsolated, w.ready().Reason)
	w.assertExist(false, false, true, true)
	found = canary.Late
	w.settle()
	assert.Contains(t, w.ready().Message, "apply the manifests", "without a canary it would not wait")
	w.Create(setuptest.ServerService())
	w.settle()
	number, args := "-0", []string{"prepare", "--canary=" + setuptest.ServerIP + ":8084"}
	says := func(code int32, message string) string {
		pod := w.pod(number, func(pod *corev1.Pod) {
			pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: v1alpha1.PrepareContainer, Ready: code == 0,
				State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Message: message}}}}
		})
		assert.Equal(t, args, pod.Spec.InitContainers[0].Args)
		w.settle()
		return fmt.Sprintln(w.status().Phase, w.ready().Reason, w.ready().Message)
	}
	assert.Regexp(t, "^Pending EgressNotIsolated .*install a network plugin.*--egress-isolation=Report", says(1, `{"reason":"EgressNotIsolated","message":"open"}`))
	w.r.Network.OnlyReport, number, args = true, "-1", append(args, "--only-report")
	w.settle()
	assert.Regexp(t, "^Pending WaitingForEgressProxy masqueradeAll", says(1, `{"reason":"WaitingForEgressProxy","message":"masqueradeAll"}`))
	w.answers(number)
	assert.Regexp(t, "^Ready", says(0, `{"finding":"NotEnforced"}`))
	assert.Equal(t, v1alpha1.ReasonPolicyNotEnforced, v1alpha1.Warnings(w.status().Conditions)[0].Reason)
}
