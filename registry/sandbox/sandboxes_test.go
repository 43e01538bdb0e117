package sandbox_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd/etcdtest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
	sandboxregistry "github.com/altairalabs/omnia-sandboxes/registry/sandbox"
)

const name = "my-agent-4k2qz7c3mvx5a"

var began = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// server is one etcd for all tests of the package. Each test has its own prefix.
var server *etcd.Server

func TestMain(m *testing.M) { os.Exit(etcdtest.Main(m, &server)) }

// world is the registry of Sandboxes on a real etcd, with the contexts of the server itself and of a person.
type world struct {
	t *testing.T
	*sandboxregistry.Storage
	byServer, byPerson context.Context
}

func newWorld(t *testing.T) *world {
	t.Helper()
	store := registrytest.NewStore(server)
	client, err := txn.Connect(t.Context(), store.Config)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, client.Close()) })
	storage, err := sandboxregistry.NewStorage(store.Scheme, store, client, clocktesting.NewFakePassiveClock(began), time.Time{})
	require.NoError(t, err)
	t.Cleanup(storage.Sandboxes.Destroy)
	ctx := request.WithRequestInfo(t.Context(), &request.RequestInfo{IsResourceRequest: true, APIGroup: sandbox.GroupName, APIVersion: "v1alpha1"})
	ctx = request.WithNamespace(ctx, "agents")
	return &world{t, storage, access.ByServer(ctx), ctx}
}

// free is a Sandbox that no claim is bound to.
func free(name string) *sandbox.Sandbox {
	return &sandbox.Sandbox{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: sandbox.SandboxSpec{
		AgentRuntimeRef: &sandbox.AgentRuntimeReference{Name: "my-agent"}, Sandbox: "shell",
		ClassRef: sandbox.ClassReference{Name: "shell", Kind: sandbox.ClusterSandboxClassKind},
		Class:    sandbox.SandboxClassSpec{Image: "example.test/shell:1"},
	}}
}

func claimRef(name string) *sandbox.ClaimReference {
	return &sandbox.ClaimReference{Kind: v1alpha1.SandboxClaimKind, Name: name, UID: "claim-uid"}
}

func (w *world) create(ctx context.Context, box *sandbox.Sandbox) (*sandbox.Sandbox, error) {
	return typed(w.Sandboxes.Create(ctx, box, rest.ValidateAllObjectFunc, &metav1.CreateOptions{}))
}

func typed(obj runtime.Object, err error) (*sandbox.Sandbox, error) {
	if err != nil {
		return nil, err
	}
	return obj.(*sandbox.Sandbox), nil
}

// created is a Sandbox that the server has created.
func (w *world) created(box *sandbox.Sandbox) *sandbox.Sandbox {
	w.t.Helper()
	out, err := w.create(w.byServer, box)
	require.NoError(w.t, err)
	return out
}

func changed(change func(*sandbox.Sandbox)) rest.UpdatedObjectInfo {
	return rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
		next := old.DeepCopyObject().(*sandbox.Sandbox)
		change(next)
		return next, nil
	})
}

func (w *world) update(ctx context.Context, change func(*sandbox.Sandbox)) (*sandbox.Sandbox, error) {
	obj, _, err := w.Sandboxes.Update(ctx, name, changed(change), nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	return typed(obj, err)
}

func (w *world) updateStatus(ctx context.Context, change func(*sandbox.Sandbox)) (*sandbox.Sandbox, error) {
	obj, _, err := w.Status.Update(ctx, name, changed(change), nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	return typed(obj, err)
}

func TestCreate_ByTheServer_HasItsFinalizerAndItsFirstStatus(t *testing.T) {
	w := newWorld(t)
	box := free(name)
	box.Status.Phase = sandbox.SandboxReady
	got := w.created(box)
	assert.Equal(t, []string{v1alpha1.FinalizerHost}, got.Finalizers)
	assert.Equal(t, sandbox.SandboxPending, got.Status.Phase)
	assert.Equal(t, name+"-0", got.Status.PodName)
	ready := v1alpha1.ReadyCondition(got.Status.Conditions)
	assert.Equal(t, metav1.ConditionFalse, ready.Status)
	assert.Equal(t, v1alpha1.ReasonCreating, ready.Reason)
	assert.True(t, began.Equal(ready.LastTransitionTime.Time))
}

func TestWrites_ByAnybodyElse_AreForbiddenAndSayWhatToDo(t *testing.T) {
	bind := func(box *sandbox.Sandbox) { box.Spec.ClaimRef = claimRef("mine") }
	for what, tt := range map[string]struct {
		write func(w *world) error
		says  string
	}{
		"create": {func(w *world) error { _, err := w.create(w.byPerson, free("mine")); return err }, "acquire one through sandboxclaims/-/acquire"},
		"create by a server-side apply": {func(w *world) error {
			info := rest.DefaultUpdatedObjectInfo(free("mine"))
			_, _, err := w.Sandboxes.Update(w.byPerson, "mine", info, rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, true, &metav1.UpdateOptions{})
			return err
		}, "acquire one through sandboxclaims/-/acquire"},
		"update of the spec": {func(w *world) error { _, err := w.update(w.byPerson, bind); return err }, "delete the Sandbox, and its claim gets a new one"},
		"update of the status": {func(w *world) error {
			_, err := w.updateStatus(w.byPerson, func(box *sandbox.Sandbox) { box.Status.Phase = sandbox.SandboxReady })
			return err
		}, "only the server can write a Sandbox's status"},
	} {
		t.Run(what, func(t *testing.T) {
			w := newWorld(t)
			w.created(free(name))
			err := tt.write(w)
			assert.Truef(t, apierrors.IsForbidden(err), "%v", err)
			assert.ErrorContains(t, err, tt.says)
		})
	}
}

func TestUpdate_OfMetadataByAnybody(t *testing.T) {
	w := newWorld(t)
	before := w.created(free(name))
	after, err := w.update(w.byPerson, func(box *sandbox.Sandbox) {
		box.Labels, box.Finalizers = map[string]string{"a": "b"}, append(box.Finalizers, "example.test/hold")
		box.Status.Phase = sandbox.SandboxReady
	})
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"a": "b"}, after.Labels)
	assert.Equal(t, []string{v1alpha1.FinalizerHost, "example.test/hold"}, after.Finalizers)
	assert.Equal(t, before.Status, after.Status, "the status is written by its subresource")
	assert.Equal(t, before.Generation, after.Generation)
}

func TestUpdate_ByTheServer_BindsASandboxOnceAndForGood(t *testing.T) {
	w := newWorld(t)
	before := w.created(free(name))
	bound, err := w.update(w.byServer, func(box *sandbox.Sandbox) { box.Spec.ClaimRef = claimRef("a") })
	require.NoError(t, err)
	assert.Equal(t, claimRef("a"), bound.Spec.ClaimRef)
	assert.Equal(t, before.Generation+1, bound.Generation)
	for what, change := range map[string]func(*sandbox.Sandbox){
		"another claim": func(box *sandbox.Sandbox) { box.Spec.ClaimRef = claimRef("b") },
		"no claim":      func(box *sandbox.Sandbox) { box.Spec.ClaimRef = nil },
		"another image": func(box *sandbox.Sandbox) { box.Spec.Class.Image = "example.test/shell:2" },
	} {
		_, err = w.update(w.byServer, change)
		assert.Truef(t, apierrors.IsInvalid(err), "%s: %v", what, err)
	}
}

func TestUpdate_OnlyABindingLeavesTheConditionsUpToDate(t *testing.T) {
	bind := func(box *sandbox.Sandbox) { box.Spec.ClaimRef = claimRef("a") }
	changeGrace := func(box *sandbox.Sandbox) { box.Spec.TerminationGracePeriodSeconds = ptr.To[int64](1) }
	for what, tt := range map[string]struct {
		updates              []func(*sandbox.Sandbox)
		generation, observed int64
	}{
		"a binding":                      {[]func(*sandbox.Sandbox){bind}, 2, 2},
		"a binding with another change":  {[]func(*sandbox.Sandbox){func(box *sandbox.Sandbox) { bind(box); changeGrace(box) }}, 2, 1},
		"a binding after another change": {[]func(*sandbox.Sandbox){changeGrace, bind}, 3, 1},
	} {
		t.Run(what, func(t *testing.T) {
			w := newWorld(t)
			got := w.created(free(name))
			for _, change := range tt.updates {
				var err error
				got, err = w.update(w.byServer, change)
				require.NoError(t, err)
			}
			assert.Equal(t, tt.generation, got.Generation)
			assert.Equal(t, tt.observed, v1alpha1.ReadyCondition(got.Status.Conditions).ObservedGeneration)
		})
	}
}

func TestUpdateStatus_ByTheServer_WritesTheStatusAlone(t *testing.T) {
	w := newWorld(t)
	before := w.created(free(name))
	after, err := w.updateStatus(w.byServer, func(box *sandbox.Sandbox) {
		box.Spec.ClaimRef, box.Labels, box.Finalizers, box.Status.Phase = claimRef("a"), map[string]string{"a": "b"}, nil, sandbox.SandboxReady
	})
	require.NoError(t, err)
	assert.Equal(t, sandbox.SandboxReady, after.Status.Phase)
	assert.Equal(t, before.Spec, after.Spec)
	assert.Equal(t, before.Labels, after.Labels)
	assert.Equal(t, before.Finalizers, after.Finalizers)
}

func TestDelete_ByAnybody_WaitsForTheHostObjectsWhateverThePolicy(t *testing.T) {
	for _, policy := range []metav1.DeletionPropagation{metav1.DeletePropagationBackground, metav1.DeletePropagationForeground, metav1.DeletePropagationOrphan} {
		t.Run(string(policy), func(t *testing.T) {
			w := newWorld(t)
			w.created(free(name))
			_, _, err := w.Sandboxes.Delete(w.byPerson, name, rest.ValidateAllObjectFunc, &metav1.DeleteOptions{PropagationPolicy: &policy})
			require.NoError(t, err)
			held, err := typed(w.Sandboxes.Get(w.byPerson, name, &metav1.GetOptions{}))
			require.NoError(t, err)
			assert.NotNil(t, held.DeletionTimestamp)
			assert.Equal(t, []string{v1alpha1.FinalizerHost}, held.Finalizers, "nobody else has a say in it")

			_, err = w.update(w.byServer, func(box *sandbox.Sandbox) { box.Finalizers = nil })
			require.NoError(t, err)
			_, err = w.Sandboxes.Get(w.byPerson, name, &metav1.GetOptions{})
			assert.Truef(t, apierrors.IsNotFound(err), "%v", err)
		})
	}
}

// The disruption controller counts the pods of a budget by the scale of their controller, which it knows by its UID.
func TestScale_IsOnePodWithTheSandboxsUID(t *testing.T) {
	w := newWorld(t)
	box := w.created(free(name))
	obj, err := w.Scale.Get(w.byPerson, name, &metav1.GetOptions{})
	require.NoError(t, err)
	scale := obj.(*autoscalingv1.Scale)
	assert.Equal(t, box.UID, scale.UID)
	assert.EqualValues(t, 1, scale.Spec.Replicas)
	assert.Equal(t, autoscalingv1.ScaleStatus{Replicas: 1, Selector: "sandbox.omnia/uid=" + string(box.UID)}, scale.Status)
}

func TestTable(t *testing.T) {
	w := newWorld(t)
	box := free(name)
	box.Spec.ClaimRef = claimRef("my-claim")
	w.created(box)
	box, err := w.updateStatus(w.byServer, func(box *sandbox.Sandbox) {
		box.Status.Addresses, box.Status.NodeName = map[string]string{"view": "10.0.0.1:81", "mcp": "10.0.0.1:80"}, "node-1"
	})
	require.NoError(t, err)
	row := func() []any {
		table, err := w.Sandboxes.ConvertToTable(w.byPerson, box, nil)
		require.NoError(t, err)
		require.Len(t, table.ColumnDefinitions, len(table.Rows[0].Cells))
		return table.Rows[0].Cells
	}
	cells := row()
	assert.Equal(t, []any{name, "my-agent", "shell", "Pending", v1alpha1.ReasonCreating, "my-claim"}, cells[:6])
	assert.Equal(t, []any{"csbc/shell", name + "-0", "node-1", "mcp=10.0.0.1:80,view=10.0.0.1:81", int64(0)}, cells[7:])
	box.DeletionTimestamp = &metav1.Time{Time: began}
	assert.Equal(t, "Terminating", row()[3])
}

func TestList_ByEachFieldSelector_GivesTheOneThatMatches(t *testing.T) {
	w := newWorld(t)
	w.created(free("other"))
	box := free(name)
	box.Spec.AgentRuntimeRef.Name, box.Spec.ClaimRef = "another-agent", claimRef("my-claim")
	box.Spec.Egress = &sandbox.SandboxEgress{Proxy: "egress-a"}
	w.created(box)
	_, err := w.updateStatus(w.byServer, func(box *sandbox.Sandbox) { box.Status.Phase = sandbox.SandboxReady })
	require.NoError(t, err)
	values := map[string]string{
		"metadata.name": name, "spec.agentRuntimeRef.name": "another-agent", "spec.claimRef.name": "my-claim", "status.phase": "Ready", "spec.egress.proxy": "egress-a",
	}
	for _, label := range v1alpha1.SandboxFieldLabels {
		if label == "metadata.namespace" {
			continue // both are in one
		}
		list, err := w.Sandboxes.List(w.byPerson, &internalversion.ListOptions{FieldSelector: fields.OneTermEqualSelector(label, values[label])})
		require.NoError(t, err)
		items := list.(*sandbox.SandboxList).Items
		if assert.Len(t, items, 1, label) {
			assert.Equal(t, name, items[0].Name, label)
		}
	}
}
