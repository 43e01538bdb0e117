package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// makePool creates the pool shell, for the sandbox of that name.
func (s *small) makePool(replicas int32) {
	s.t.Helper()
	s.Create(s.t, framework.MakePool(s.namespace, smallName, "shell", replicas))
}

// pool waits until a pool is as described.
func (s *small) pool(name, what string, is func(*v1alpha1.SandboxPool) bool) {
	s.t.Helper()
	framework.Eventually(s.t, framework.BoundTimeout, "pool "+name+" "+what, func(ctx context.Context) (*v1alpha1.SandboxPool, error) {
		return s.Sandbox.SandboxV1alpha1().SandboxPools(s.namespace).Get(ctx, name, metav1.GetOptions{})
	}, is)
}

func (s *small) full(replicas int32) {
	s.t.Helper()
	s.pool("shell", fmt.Sprintf("has %d free Sandboxes", replicas), func(p *v1alpha1.SandboxPool) bool {
		return p.Status.ReadyReplicas == replicas && p.Status.Replicas == replicas && poolReason(p) == v1alpha1.ReasonPoolFull
	})
	s.FreeSandboxes(s.t, s.namespace, int(replicas)) // its status may not know yet of one that was just taken
}

func poolReason(p *v1alpha1.SandboxPool) string {
	return v1alpha1.ReadyCondition(p.Status.Conditions).Reason
}

// free are the names of the Sandboxes that no claim has.
func (s *small) free() []string {
	s.t.Helper()
	all, err := s.Sandbox.SandboxV1alpha1().Sandboxes(s.namespace).List(s.t.Context(), metav1.ListOptions{FieldSelector: "spec.claimRef.name="})
	require.NoError(s.t, err)
	var names []string
	for i := range all.Items {
		if all.Items[i].DeletionTimestamp == nil {
			names = append(names, all.Items[i].Name)
		}
	}
	return names
}

func TestPool_IsScaledByKubectl_AndAnAcquireTakesWhatStands(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(9) })
	s.makePool(1)
	s.full(1)
	assert.Contains(t, s.kubectl(t, "scale", "sbp/shell", "--replicas=3"), "scaled")
	s.full(3)
	lines := strings.Split(s.kubectl(t, "get", "sbp"), "\n")
	assert.Equal(t, []string{"NAME", "RUNTIME", "SANDBOX", "REPLICAS", "READY", "REASON", "AGE"}, strings.Fields(lines[0]))
	assert.Equal(t, []string{"shell", smallName, "shell", "3", "3", v1alpha1.ReasonPoolFull}, strings.Fields(lines[1])[:6])

	free := s.free()
	got, err := s.acquireOf(t.Context(), s.agent, "a", handle, 0)
	require.NoError(t, err)
	assert.Equal(t, v1alpha1.PhaseBound, got.Phase, "without a wait")
	claim := s.Claim(t, s.namespace, got.ClaimName, framework.Bound)
	assert.Contains(t, free, claim.Status.SandboxName)
	assert.NotEmpty(t, got.Addresses["mcp"])
	s.full(3)

	// Nobody but acquire wrote the claim and its Sandbox: the controllers found them as they would have written them.
	again, err := s.Sandbox.SandboxV1alpha1().SandboxClaims(s.namespace).Get(t.Context(), got.ClaimName, metav1.GetOptions{})
	require.NoError(t, err)
	assert.Equal(t, claim.ResourceVersion, again.ResourceVersion)
	box, err := s.Sandbox.SandboxV1alpha1().Sandboxes(s.namespace).Get(t.Context(), claim.Status.SandboxName, metav1.GetOptions{})
	require.NoError(t, err)
	assert.Equal(t, claim.ResourceVersion, box.ResourceVersion, "one transaction wrote both")

	s.kubectl(t, "scale", "sbp/shell", "--replicas=0")
	s.full(0)
	assert.Empty(t, s.free())
}

func TestPool_TheClassIsChanged_FreeSandboxesAreReplaced_AndBoundOnesStay(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(9) })
	s.makePool(2)
	s.full(2)
	bound := s.Claim(t, s.namespace, s.ask("a"), framework.Bound)
	pod := s.PodOf(t, s.namespace, bound.UID)
	s.full(2)
	before := s.free()
	_, err := s.Sandbox.SandboxV1alpha1().ClusterSandboxClasses().Patch(t.Context(), s.class, types.MergePatchType, []byte(`{"spec":{"args":["--new"]}}`), metav1.PatchOptions{})
	require.NoError(t, err)

	got, err := s.acquireOf(t.Context(), s.agent, "b", handle, v1alpha1.MaxWaitSeconds)
	require.NoError(t, err)
	fresh, err := s.Sandbox.SandboxV1alpha1().Sandboxes(s.namespace).Get(t.Context(), s.Claim(t, s.namespace, got.ClaimName, framework.Bound).Status.SandboxName, metav1.GetOptions{})
	require.NoError(t, err)
	assert.Equal(t, []string{"--new"}, fresh.Spec.Class.Args, "an acquire gets no Sandbox of the earlier class")
	framework.Eventually(t, framework.BoundTimeout, "free Sandboxes are replaced", func(context.Context) ([]string, error) { return s.free(), nil }, func(now []string) bool {
		return len(now) == 2 && !strings.Contains(strings.Join(before, " "), now[0]) && !strings.Contains(strings.Join(before, " "), now[1])
	})
	s.full(2)
	assert.Equal(t, pod.UID, s.PodOf(t, s.namespace, bound.UID).UID)
}

func TestPool_AtTheCeiling_GivesWayToAClaimOfAnotherKind(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(2) })
	s.makePool(2)
	s.full(2)
	began := time.Now()
	got, err := s.acquireOf(t.Context(), s.agent, "a", "one/default", v1alpha1.MaxWaitSeconds)
	require.NoError(t, err)
	assert.Equal(t, v1alpha1.PhaseBound, got.Phase)
	assert.Less(t, time.Since(began), atOnce)
	s.pool("shell", "says what it waits for", func(p *v1alpha1.SandboxPool) bool {
		return p.Status.ReadyReplicas == 1 && poolReason(p) == v1alpha1.ReasonCeilingReached
	})
	assert.Equal(t, 2, s.places.mostAtOnce())
}

func TestPool_WhatIsMissing_IsNamed_AndThePoolFillsOnceItIsThere(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(9) })
	s.makePool(1)
	s.full(1)
	for _, pool := range []v1alpha1.SandboxPoolSpec{
		{AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: "later"}, Sandbox: "shell"},
		{AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: smallName}, Sandbox: "shell"},
		{AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: smallName}, Sandbox: "nothing"},
	} {
		_, err := s.Sandbox.SandboxV1alpha1().SandboxPools(s.namespace).Create(t.Context(), &v1alpha1.SandboxPool{
			ObjectMeta: metav1.ObjectMeta{Name: pool.AgentRuntimeRef.Name + "-" + pool.Sandbox}, Spec: pool}, metav1.CreateOptions{})
		require.NoError(t, err)
	}
	for name, reason := range map[string]string{
		"later-shell": v1alpha1.ReasonAgentRuntimeNotFound, "small-shell": v1alpha1.ReasonPoolExists, "small-nothing": v1alpha1.ReasonUnknownSandbox,
	} {
		s.pool(name, "says "+reason, func(p *v1alpha1.SandboxPool) bool { return poolReason(p) == reason })
	}
	s.Create(t, framework.MakeRuntime("later", s.namespace).ToolRegistry("small").Obj())
	s.pool("later-shell", "is full", func(p *v1alpha1.SandboxPool) bool { return poolReason(p) == v1alpha1.ReasonPoolFull })
}

// While nobody leads, a free Sandbox is bound all the same. The host cluster is only asked who the caller is and what it may do.
func TestPool_NoLeader_AnAcquireTakesAFreeSandbox_WithoutACallToTheHost(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(20) })
	calls := s.hostCalls()
	s.makePool(5)
	s.full(5)
	leader, other := s.leader()
	agent := s.agentOf(other)
	s.hasWritten(leader)
	require.Contains(t, calls(), "create pods", "the audit log shows what the server does")
	s.startsAgain()
	require.NoError(t, leader.Kill())
	require.NoError(t, leader.RemoveEndpoint(t.Context()))
	calls = s.hostCalls()
	for i := range 5 {
		got, err := s.acquireOf(t.Context(), agent, fmt.Sprint("s", i), handle, 0)
		require.NoError(t, err)
		assert.Equal(t, v1alpha1.PhaseBound, got.Phase)
	}
	leads, err := s.leads(t.Context(), other)
	require.NoError(t, err)
	require.False(t, leads, "the other has taken over meanwhile, so that this shows nothing")
	t.Logf("the host's audit log has of the server: %q", calls())
	assert.Subset(t, []string{"create tokenreviews", "create subjectaccessreviews"}, calls())
}
