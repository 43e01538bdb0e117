package sandboxpool_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd/etcdtest"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxpool"
)

var server *etcd.Server

func TestMain(m *testing.M) { os.Exit(etcdtest.Main(m, &server)) }

// world is the registry on a real etcd, with the pool shell of 2 in the namespace agents.
type world struct {
	t *testing.T
	*sandboxpool.Storage
}

func newWorld(t *testing.T) *world {
	t.Helper()
	store := registrytest.NewStore(server)
	storage, err := sandboxpool.NewStorage(store.Scheme, store)
	require.NoError(t, err)
	t.Cleanup(storage.Pools.Destroy)
	w := &world{t, storage}
	require.Eventually(t, func() bool { return storage.Pools.ReadinessCheck() == nil }, time.Minute, time.Millisecond)
	require.NoError(t, w.create("agents", "shell"))
	return w
}

func (w *world) request(namespace, subresource string) context.Context {
	info := &request.RequestInfo{IsResourceRequest: true, APIGroup: sandbox.GroupName, APIVersion: "v1alpha1", Subresource: subresource}
	return request.WithNamespace(request.WithRequestInfo(w.t.Context(), info), namespace)
}

func (w *world) create(namespace, name string) error {
	_, err := w.Pools.Create(w.request(namespace, ""), &sandbox.SandboxPool{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       sandbox.SandboxPoolSpec{AgentRuntimeRef: sandbox.AgentRuntimeReference{Name: "my-agent"}, Sandbox: name, Replicas: ptr.To[int32](2)},
		Status:     sandbox.SandboxPoolStatus{Replicas: 7},
	}, nil, &metav1.CreateOptions{})
	return err
}

func (w *world) pool() *sandbox.SandboxPool {
	w.t.Helper()
	pool, err := w.Pools.Get(w.request("agents", ""), "shell", &metav1.GetOptions{})
	require.NoError(w.t, err)
	return pool.(*sandbox.SandboxPool)
}

func (w *world) update(by rest.Updater, subresource, name string, to runtime.Object) error {
	_, _, err := by.Update(w.request("agents", subresource), name, rest.DefaultUpdatedObjectInfo(to), nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	return err
}

func TestSpecAndStatus_AreWrittenApart(t *testing.T) {
	w := newWorld(t)
	assert.Equal(t, sandbox.SandboxPoolStatus{Selector: "sandbox.omnia/pool=shell"}, w.pool().Status)
	both := func(replicas int32) *sandbox.SandboxPool {
		pool := w.pool()
		pool.Spec.Replicas, pool.Status.Replicas = &replicas, replicas
		return pool
	}
	require.NoError(t, w.update(w.Status, "status", "shell", both(3)))
	assert.EqualValues(t, 2, *w.pool().Spec.Replicas)
	require.NoError(t, w.update(w.Pools, "", "shell", both(4)))
	assert.EqualValues(t, 3, w.pool().Status.Replicas)
	assert.EqualValues(t, 2, w.pool().Generation)
}

func TestScale(t *testing.T) {
	shell := metav1.ObjectMeta{Name: "shell"}
	for name, tt := range map[string]struct {
		meta        metav1.ObjectMeta
		replicas    int32
		maxReplicas *int32
		refusal     string
	}{
		"more":                     {shell, 5, nil, ""},
		"none":                     {shell, 0, nil, ""},
		"negative":                 {shell, -1, nil, "spec.replicas"},
		"more than a pool may":     {shell, 1001, nil, "spec.replicas"},
		"more than maxReplicas":    {shell, 5, ptr.To[int32](4), "must be at least replicas: raise it"},
		"read before it changed":   {metav1.ObjectMeta{Name: "shell", ResourceVersion: "1"}, 5, nil, "has been modified"},
		"another pool of its name": {metav1.ObjectMeta{Name: "shell", UID: "other"}, 5, nil, "UID"},
		"no such pool":             {metav1.ObjectMeta{Name: "other"}, 5, nil, "not found"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			pool := w.pool()
			pool.Spec.MaxReplicas = tt.maxReplicas
			require.NoError(t, w.update(w.Pools, "", "shell", pool))
			err := w.update(w.Scale, "scale", tt.meta.Name, &autoscalingv1.Scale{ObjectMeta: tt.meta, Spec: autoscalingv1.ScaleSpec{Replicas: tt.replicas}})
			if tt.refusal == "" {
				require.NoError(t, err)
				assert.Equal(t, tt.replicas, *w.pool().Spec.Replicas)
				return
			}
			require.ErrorContains(t, err, tt.refusal)
			assert.EqualValues(t, 2, *w.pool().Spec.Replicas)
		})
	}
}

func TestCreate_TooManyInANamespace_IsRefused(t *testing.T) {
	w := newWorld(t)
	for i := range 200 {
		require.NoError(t, w.create("many", fmt.Sprint("p", i)))
	}
	require.Eventually(t, func() bool { return w.Pools.ExistsFor(w.request("many", ""), "my-agent", "p199") }, time.Minute, time.Millisecond)
	require.ErrorContains(t, w.create("many", "more"), "a namespace may have at most 200 SandboxPools")
	require.NoError(t, w.create("agents", "more"))
}
