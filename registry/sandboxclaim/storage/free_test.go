package storage

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

const image = "example.test/shell:1"

// withFree has these free Sandboxes of the class shell, which this replica knows of.
func withFree(t *testing.T, names ...string) *world {
	t.Helper()
	w := newWorld(t, 100)
	w.classes[shell] = image
	for _, name := range names {
		w.stands(name)
	}
	return w
}

// stands creates a Sandbox that is Ready, and free unless a change binds it.
func (w *world) stands(name string, changes ...func(*sandbox.SandboxSpec)) {
	w.t.Helper()
	w.starts(name, changes...)
	box := w.getsReady(name)
	require.Eventually(w.t, func() bool { return box.Spec.ClaimRef != nil || w.boxes.Free.Any(namespace, "my-agent", "shell") }, patience, time.Millisecond)
}

// starts creates a Sandbox, and waits until this replica's cache has it.
func (w *world) starts(name string, changes ...func(*sandbox.SandboxSpec)) {
	w.t.Helper()
	ctx := access.ByServer(sandboxclaim.WithoutSubresource(w.agent()))
	box := &sandbox.Sandbox{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: sandbox.SandboxSpec{
		AgentRuntimeRef: &sandbox.AgentRuntimeReference{Name: "my-agent"}, Sandbox: "shell", PoolName: "shell", ClassRef: shell, Class: sandbox.SandboxClassSpec{Image: image},
	}}
	for _, change := range changes {
		change(&box.Spec)
	}
	_, err := w.boxes.Sandboxes.Create(ctx, box, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	require.NoError(w.t, err)
	require.Eventually(w.t, func() bool {
		_, err := w.boxes.Sandboxes.Get(ctx, name, &metav1.GetOptions{ResourceVersion: txn.FromCache})
		return err == nil
	}, patience, time.Millisecond)
}

// getsReady writes a Sandbox's status as the controller does.
func (w *world) getsReady(name string) *sandbox.Sandbox {
	w.t.Helper()
	ready := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
		next := old.DeepCopyObject().(*sandbox.Sandbox)
		next.Status.Phase, next.Status.Addresses = sandbox.SandboxReady, map[string]string{"mcp": name + ":8080"}
		next.Status.ReadyAt = at(began)
		next.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonSandboxReady, LastTransitionTime: metav1.Time{Time: began}}}
		return next, nil
	})
	box, _, err := w.boxes.Status.Update(access.ByServer(sandboxclaim.WithoutSubresource(w.agent())), name, ready, nil,
		rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	require.NoError(w.t, err)
	return box.(*sandbox.Sandbox)
}

// boundTo gives the UID of the claim that a Sandbox is bound to; empty if it is free.
func (w *world) boundTo(name string) types.UID {
	w.t.Helper()
	obj, err := w.boxes.Sandboxes.Get(sandboxclaim.WithoutSubresource(w.agent()), name, &metav1.GetOptions{})
	require.NoError(w.t, err)
	if ref := obj.(*sandbox.Sandbox).Spec.ClaimRef; ref != nil {
		return ref.UID
	}
	return ""
}

func TestAcquire_AFreeSandbox_IsBoundAtOnce(t *testing.T) {
	w := withFree(t, "free")
	got, err := w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhaseBound, got.Phase)
	assert.True(t, got.Created)
	assert.Equal(t, map[string]string{"mcp": "free:8080"}, got.Addresses)
	assert.Equal(t, got.ClaimUID, w.boundTo("free"))

	claim := w.get(got.ClaimName)
	now := &metav1.MicroTime{Time: began}
	for name, at := range map[string]*metav1.MicroTime{"queuedAt": claim.Status.QueuedAt, "boundAt": claim.Status.BoundAt, "lastUsedAt": claim.Status.LastUsedAt} {
		assert.True(t, now.Equal(at), "%s is %s", name, at)
	}
	assert.Equal(t, "free", claim.Status.SandboxName)
	assert.Nil(t, claim.Status.Wait, "nobody waits for it")
	assert.True(t, v1alpha1.WrittenByAcquire(claim.Status.Conditions))
	assert.Equal(t, v1alpha1.ReasonSandboxReady, v1alpha1.ReadyCondition(claim.Status.Conditions).Reason)
}

func TestAcquire_AFreeSandbox_ThatDoesNotFit_StaysFree(t *testing.T) {
	for name, change := range map[string]func(w *world){
		"the class has changed": func(w *world) {
			w.classes[shell] = "example.test/shell:2"
		},
		"the class has changed, and the cache does not know yet": func(w *world) {
			w.classes[shell], w.cachedImage = "example.test/shell:2", image
		},
		"the class is gone":                      func(w *world) { clear(w.classes) },
		"the ToolRegistry names another class":   func(w *world) { w.registry.Spec.Sandboxes[0].ClassRef.Name = "browser" },
		"the class of another kind has its name": func(w *world) { w.registry.Spec.Sandboxes[0].ClassRef.Kind = "SandboxClass" },
	} {
		t.Run(name, func(t *testing.T) {
			w := withFree(t, "free")
			change(w)
			got, err := w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf("s", "shell/default", 0))
			require.NoError(t, err)
			assert.Empty(t, got.Phase)
			assert.Empty(t, w.boundTo("free"))
		})
	}
}

// A claim may have used the Sandbox since the snapshot was made that the store was restored from.
func TestAcquire_TheStoreWasSetBack_AnOlderFreeSandboxIsGivenToNobody(t *testing.T) {
	w := withFree(t, "free")
	restored := &world{t: t, clock: w.clock, etcd: w.etcd, runtimes: w.runtimes, registry: w.registry, allowed: w.allowed, classes: w.classes, storeSince: time.Now().Add(time.Minute)}
	restored.serve(10)
	require.Eventually(t, func() bool { return restored.boxes.Free.Any(namespace, "my-agent", "shell") }, patience, time.Millisecond)
	got, err := restored.acquire(restored.agent(), v1alpha1.AnyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	assert.Empty(t, got.Phase)
	assert.Empty(t, w.boundTo("free"))
}

func TestAcquire_DryRun_LeavesTheFreeSandbox(t *testing.T) {
	w := withFree(t, "free")
	_, err := w.Acquire.Create(w.agent(), v1alpha1.AnyClaim, acquireOf("s", "shell/default", 0), nil, &metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	require.NoError(t, err)
	assert.Empty(t, w.boundTo("free"))
}

func TestAcquire_TheSessionIsFull_LeavesTheFreeSandbox(t *testing.T) {
	w := withFree(t)
	for _, handle := range []string{"shell/1", "shell/2"} {
		_, err := w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf("s", handle, 0))
		require.NoError(t, err)
	}
	w.stands("free")
	_, err := w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf("s", "shell/3", 0))
	assert.True(t, v1alpha1.IsMaxInstances(err), "%v", err)
	got, err := w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf("another", "shell/1", 0))
	require.NoError(t, err)
	assert.Equal(t, got.ClaimUID, w.boundTo("free"))
}

// Another replica binds the Sandbox, and this one has not heard of it yet.
func TestAcquire_TheFreeSandboxIsTaken_TheNextIsBound(t *testing.T) {
	w := withFree(t, "a", "b")
	box := w.boxes.Free.Take(namespace, wanted(w))
	require.NotNil(t, box)
	w.boxes.Free.Return(box)
	first := func() { // it happens once, after the claim was looked for
		other := w.replica()
		require.Eventually(t, func() bool { return other.boxes.Free.Any(namespace, "my-agent", "shell") }, patience, time.Millisecond)
		_, err := other.acquire(other.agent(), v1alpha1.AnyClaim, acquireOf("other", "shell/default", 0))
		require.NoError(t, err)
		w.boxes.Free.Return(box) // as if this replica's watch lagged behind
	}
	w.reads.afterGet.Store(&first)
	got, err := w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhaseBound, got.Phase)
	assert.NotEqual(t, w.boundTo("a"), w.boundTo("b"))
	assert.Contains(t, []types.UID{w.boundTo("a"), w.boundTo("b")}, got.ClaimUID)
}

func wanted(w *world) *v1alpha1.SandboxSpec {
	class, _, err := w.class(w.t.Context(), namespace, v1alpha1.ClassReference{Name: shell.Name, Kind: v1alpha1.ClusterSandboxClassKind}, txn.FromStore)
	require.NoError(w.t, err)
	return &v1alpha1.SandboxSpec{
		AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: "my-agent"}, Sandbox: "shell",
		ClassRef: v1alpha1.ClassReference{Name: shell.Name, Kind: v1alpha1.ClusterSandboxClassKind}, Class: *class,
	}
}

// Two replicas bind ten free Sandboxes to twenty claims: ten of these get one each.
func TestAcquire_MoreClaimsThanFreeSandboxes_EachHasOneClaim(t *testing.T) {
	const count = 10
	var names []string
	for i := range count {
		names = append(names, fmt.Sprint("free-", i))
	}
	w := withFree(t, names...)
	replicas := []*world{w, w.replica()}
	require.Eventually(t, func() bool { return replicas[1].boxes.Free.Any(namespace, "my-agent", "shell") }, patience, time.Millisecond)
	answers := make([]*sandbox.SandboxAcquireStatus, 2*count)
	var all errgroup.Group
	for i := range answers {
		all.Go(func() (err error) {
			by := replicas[i%2]
			answers[i], err = by.acquire(by.agent(), v1alpha1.AnyClaim, acquireOf(fmt.Sprint("s", i), "shell/default", 0))
			return err
		})
	}
	require.NoError(t, waittest.Result(t, all.Wait))
	claims := map[types.UID]string{}
	for _, name := range names {
		uid := w.boundTo(name)
		require.NotEmpty(t, uid, "%s is still free", name)
		require.NotContains(t, claims, uid, "%s has the claim of another", name)
		claims[uid] = name
	}
	for _, got := range answers {
		name, bound := claims[got.ClaimUID]
		assert.Equal(t, bound, got.Phase == sandbox.PhaseBound)
		if bound {
			assert.Equal(t, name+":8080", got.Addresses["mcp"])
		}
	}
}

// withWorkspace gives a Sandbox a directory of its own.
func withWorkspace(spec *sandbox.SandboxSpec) {
	spec.Class.Filesystem = &sandbox.Filesystem{Workspace: &sandbox.WorkspaceMount{MountPath: "/workspace"}}
	spec.Workspace = &sandbox.SandboxWorkspace{WorkspaceVolume: sandbox.WorkspaceVolume{ClaimName: "content", Content: "team/agents"}, Role: "scratch"}
}

func TestAcquire_AFreeSandboxWithAWorkspace_IsOnlyForScratch(t *testing.T) {
	w := withFree(t)
	w.filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/workspace"}}
	w.stands("free", withWorkspace)
	w.declares("a", "project a")
	w.declares("b", "session")
	w.registry.Spec.Sandboxes[0].TargetPath = "projects/x"
	w.hold("c", "shell/default")
	require.Empty(t, w.boundTo("free"))

	w.registry.Spec.Sandboxes[0].TargetPath = ""
	before := w.readsOfEtcd()
	w.hold("s", "shell/default")
	assert.Equal(t, before, w.readsOfEtcd())
	assert.Equal(t, "team/agents/sandboxes/free", w.get(shellClaim).Status.VolumeSubPath)
	assert.Nil(t, w.record(shellClaim))
}

func TestAcquire_TheCacheLacksTheClaim_ItIsFoundAllTheSame(t *testing.T) {
	for _, mount := range []string{"scratch", "project a"} {
		w := withFree(t)
		first := w.declares("s", mount)
		w.stands("free")
		w.reads.lagging.Store(true)
		got, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
		require.NoError(t, err, mount)
		assert.Equal(t, first.UID, got.ClaimUID, mount)
		assert.False(t, got.Created, mount)
		assert.Empty(t, w.boundTo("free"), mount)
	}
}
