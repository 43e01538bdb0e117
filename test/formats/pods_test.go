package formats

import (
	"context"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// From format 5 on, a fixture has a claim in a reused pod, a group, and a claim with a list of hosts. Each of these
// is the name of a class, of a sandbox in the ToolRegistry, and of a session.
const (
	reused  = "reused"
	grouped = "grouped"
	listed  = "listed"
)

// members are the instances of the group.
var members = []string{"default", "db"}

func toolClass(name string) *framework.ClassWrapper {
	return framework.MakeClass(name).OnRealNodes().With(func(spec *v1alpha1.SandboxClassSpec) {
		spec.ToolServer = &v1alpha1.ToolServer{}
		spec.Readiness = nil
	})
}

// runIn runs a script in the sandbox that has the name of its session.
func (w *world) runIn(key, name, script string) string {
	w.t.Helper()
	gateway := w.gateway()
	gateway.sandbox = name
	return gateway.run(key, name, script)
}

// createReusedPod leaves a claim whose pod has served another claim before.
func (w *world) createReusedPod() {
	t, ctx := w.t, w.t.Context()
	w.Create(t, toolClass(reused).With(framework.Reuse).In(w.namespace))
	first := w.acquire("earlier", reused+"/default")
	w.endAndAwaitCleaning(first)
	second, err := w.caller().Acquire(ctx, acquireSpec(reused, reused+"/default"))
	require.NoError(t, err)
	require.EqualValues(t, 1, w.claim(second.Name, framework.Bound).Status.Reuses)
}

func (w *world) endAndAwaitCleaning(claim *v1alpha1.SandboxClaim) {
	t := w.t
	require.NoError(t, w.Client.Delete(t.Context(), claim))
	sandboxes := w.Sandbox.SandboxV1alpha1().Sandboxes(w.namespace)
	framework.Eventually(t, timeout, "the pod is clean", func(ctx context.Context) (*v1alpha1.Sandbox, error) {
		return sandboxes.Get(ctx, claim.Status.SandboxName, metav1.GetOptions{})
	}, func(s *v1alpha1.Sandbox) bool {
		return s.Spec.ClaimRef == nil && s.Status.Phase == v1alpha1.SandboxReady
	})
}

func (r restored) usesReusedPod() {
	claim := r.replaced(reused, reused+"/default")
	assert.Zero(r.t, claim.Status.Reuses, "its new pod has served no other claim")
	s, err := r.Sandbox.SandboxV1alpha1().Sandboxes(r.namespace).
		Get(r.t.Context(), claim.Status.SandboxName, metav1.GetOptions{})
	require.NoError(r.t, err)
	assert.EqualValues(r.t, 1, s.Spec.Reuses)
	assert.Equal(r.t, "runs\n", r.runIn(r.Credentials.Key, reused, "echo runs"))
}

// createGroup leaves a running group of members.
func (w *world) createGroup() {
	w.Create(w.t, toolClass(grouped).With(func(spec *v1alpha1.SandboxClassSpec) {
		spec.FullRoot = true
		spec.GatewayOnly = true
		spec.AllowedSettings = &v1alpha1.AllowedSettings{Groups: true}
	}).In(w.namespace))
	group := &v1alpha1.SandboxGroup{Members: []v1alpha1.GroupMember{
		{Name: members[0], Networks: []v1alpha1.MemberNetwork{{Name: "back"}}},
		{Name: members[1], Networks: []v1alpha1.MemberNetwork{{Name: "back", Aliases: []string{"db.example.com"}}}},
	}}
	var acquires errgroup.Group // none returns before all have been sent
	for _, member := range members {
		spec := acquireSpec(grouped, grouped+"/"+member)
		spec.Settings = &v1alpha1.SandboxSettings{Group: group}
		acquires.Go(func() error {
			_, err := w.caller().Acquire(w.t.Context(), spec)
			return err
		})
	}
	require.NoError(w.t, acquires.Wait())
}

func (r restored) usesGroup() {
	t := r.t
	var pods []*corev1.Pod
	for _, member := range members {
		old := storedClaim(t, r.fixture, grouped, grouped+"/"+member)
		claim := r.claim(old.Name, disruptedAfter(r.since))
		assert.Equal(t, old.Status.GroupUID, claim.Status.GroupUID)
		pods = append(pods, r.PodOf(t, r.namespace, claim.UID))
	}
	// This test's gateway runs on the node, whose calls a sandbox with full root refuses.
	framework.Eventually(t, timeout, "the alias names the peer's new pod", func(ctx context.Context) (string, error) {
		return r.Shell(ctx, pods[0], "/", "grep db.example.com /etc/hosts")
	}, func(line string) bool { return strings.Contains(line, pods[1].Status.PodIP) })
}

// createListOfHosts leaves a claim that has replaced its first list.
func (w *world) createListOfHosts() {
	t, ctx := w.t, w.t.Context()
	connection := &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: listed}}
	connection.Spec.Hosts = []string{"first.example.com", "second.example.com"}
	w.Create(t, connection, toolClass(listed).With(framework.Requires(listed)).In(w.namespace))
	spec := acquireSpec(listed, listed+"/default")
	spec.Settings = &v1alpha1.SandboxSettings{Hosts: &v1alpha1.AllowedHosts{Allow: connection.Spec.Hosts[:1]}}
	sandbox, err := w.caller().Acquire(ctx, spec)
	require.NoError(t, err)
	require.NoError(t, sandbox.SetHosts(ctx, connection.Spec.Hosts[1]))
}

func (r restored) keepsListOfHosts() {
	claim := r.replaced(listed, listed+"/default")
	assert.Equal(r.t, []string{"second.example.com"}, claim.Status.Hosts.Allow)
	assert.Contains(r.t, r.runIn(r.Credentials.Key, listed, framework.ProxyGet("first.example.com")), "HostNotListed")
}
