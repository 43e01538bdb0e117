package handovers

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/informers"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// history checks every version of each Sandbox in etcd, which it can also read while the server is dead.
type history struct {
	*world
	sandboxes sync.Map // by name
	pods      corelisters.PodNamespaceLister
}

func (w *world) follow(servers *framework.Servers) *history {
	factory := informers.NewSharedInformerFactoryWithOptions(w.Kube, 0, informers.WithNamespace(w.namespace))
	h := &history{world: w, pods: factory.Core().V1().Pods().Lister().Pods(w.namespace)}
	factory.Start(w.t.Context().Done())
	etcd, err := w.Etcd()
	require.NoError(w.t, err)
	prefix := servers.EtcdPrefix() + "/sandbox.omnia/sandboxes/" + w.namespace + "/"
	changes := etcd.Watch(w.t.Context(), prefix, clientv3.WithPrefix())
	var watching sync.WaitGroup
	watching.Go(func() {
		claimOf := map[string]types.UID{}
		for batch := range changes {
			for _, event := range batch.Events {
				s := &v1alpha1.Sandbox{}
				if event.Type == clientv3.EventTypePut && assert.NoError(w.t, json.Unmarshal(event.Kv.Value, s)) {
					h.check(s, claimOf)
					h.sandboxes.Store(s.Name, s)
				}
			}
		}
	})
	w.t.Cleanup(func() {
		watching.Wait()
		_ = etcd.Close()
	})
	return h
}

// check takes the claim that each use and each container has had so far.
func (h *history) check(s *v1alpha1.Sandbox, claimOf map[string]types.UID) {
	keys := []string{fmt.Sprint(s.UID, "/", s.Spec.Reuses)}
	if s.Status.Phase == v1alpha1.SandboxReady {
		assert.Equal(h.t, s.Spec.Reuses, s.Status.Use.Number, "%s is Ready before it is clean", s.Name)
		keys = append(keys, s.Status.Use.ContainerID)
	}
	assert.Nil(h.t, s.Status.LastDisruption, s.Name)
	for _, key := range keys {
		if ref := s.Spec.ClaimRef; ref != nil {
			claimOf[key] = cmp.Or(claimOf[key], ref.UID)
			assert.Equal(h.t, claimOf[key], ref.UID, "%s is bound twice", key)
		}
	}
}

const (
	claimEnded = "the claim has ended"
	freed      = "the Sandbox is freed"
	resized    = "the pod is resized"
	replaced   = "the container is replaced"
	assigned   = "the next claim waits for the cleaning"
	changing   = "the pod has got another image"
	cleaned    = "the pod is clean"
)

// steps returns those at which some pod is now.
func (h *history) steps() sets.Set[string] {
	steps := sets.New[string]()
	for _, value := range h.sandboxes.Range {
		s := value.(*v1alpha1.Sandbox)
		pod, err := h.pods.Get(s.Status.PodName)
		if err != nil || s.DeletionTimestamp != nil || s.Spec.Reuses == 0 || s.Status.Use == nil {
			continue
		}
		_, ended := h.ended.Load(ptr.Deref(s.Spec.ClaimRef, v1alpha1.ClaimReference{}).UID)
		switch c := reuse.ContainerOf(pod); {
		case ended:
			steps.Insert(claimEnded)
		case !s.Unclean():
			steps.Insert(cleaned)
		case c.Image != s.Status.Use.Image:
			steps.Insert(changing)
		case c.Requested == s.Status.Use.MemoryRequest:
			steps.Insert(freed)
		case c.ID == s.Status.Use.ContainerID:
			steps.Insert(resized)
		default:
			steps.Insert(replaced)
		}
		if s.Unclean() && s.Spec.ClaimRef != nil {
			steps.Insert(assigned)
		}
	}
	return steps
}

func (h *history) killLeaderAtEachStep(ctx context.Context, leader *framework.Server) {
	for _, step := range []string{claimEnded, freed, resized, replaced, assigned, changing, cleaned} {
		due := h.handovers.Load() + 2*pods
		caught := func(context.Context) (bool, error) { return h.handovers.Load() >= due && h.steps().Has(step), nil }
		err := wait.PollUntilContextTimeout(ctx, time.Millisecond, framework.PodTimeout, true, caught)
		if !assert.NoError(h.t, err, step) || !assert.NoError(h.t, leader.Kill()) {
			return
		}
		h.t.Logf("killed the leader when %s", step)
		assert.NoError(h.t, leader.Start(ctx))
	}
}
