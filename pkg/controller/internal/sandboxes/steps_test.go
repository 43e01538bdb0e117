package sandboxes

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// isolatingSteps are the steps whose order protects isolation.
var isolatingSteps = []string{"policy", "pod", "cleaning", "hosts and peers", "restore", "route"}

// Each promise prepares a world. Its check gets the calls of the next reconcile, and reports whether it was kept.
var promises = []struct {
	name    string
	prepare func(*testing.T) (w *world, kept func(did []string) bool)
}{
	{"no pod without its policy", noPodWithoutPolicy},
	{"the earlier claim's processes end before the next claim's hosts are in force", cleaningBeforeHosts},
	{"no restore before the hosts are in force", noRestoreBeforeHosts},
	{"no restore before the peers are reached", noRestoreBeforePeers},
	{"no route before the restore", noRouteBeforeRestore},
}

func noPodWithoutPolicy(t *testing.T) (*world, func([]string) bool) {
	w := newWorld(t)
	w.Fails[createPolicy] = errQuota
	return w, func(did []string) bool { return !slices.Contains(did, createPod) }
}

func cleaningBeforeHosts(t *testing.T) (*world, func([]string) bool) {
	w := uncleanWorld(t)
	w.change(func(s *v1alpha1.Sandbox) { s.Status.Hosts = &v1alpha1.HostsStatus{Generation: 1} })
	return w, func(did []string) bool {
		return slices.Contains(did, "patch resize Pod") && w.ready().Reason == v1alpha1.ReasonCleaning
	}
}

func noRestoreBeforeHosts(t *testing.T) (*world, func([]string) bool) {
	w := newHostsWorld(t)
	w.claimsSnapshot()
	setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, func(claim *v1alpha1.SandboxClaim) {
		claim.Status.Hosts = &v1alpha1.HostsStatus{Generation: 1}
	})
	return w.world, func([]string) bool {
		return !w.isRestoring() && w.ready().Reason == v1alpha1.ReasonWaitingForEgressProxy
	}
}

func noRestoreBeforePeers(t *testing.T) (*world, func([]string) bool) {
	w := memberWorld(t)
	return w.world, func([]string) bool { return !w.isRestoring() && w.ready().Reason == v1alpha1.ReasonWaitingForGroup }
}

func noRouteBeforeRestore(t *testing.T) (*world, func([]string) bool) {
	w := newRestoreWorld(t)
	w.claimsSnapshot()
	w.settle()
	w.runs("-0", setuptest.ImageID, 0)
	return w.world, func(did []string) bool { return w.isRestoring() && !slices.Contains(did, "create EndpointSlice") }
}

var errQuota = apierrors.NewForbidden(networkingv1.Resource("networkpolicies"), "policy", errors.New("exceeded quota"))

func TestSteps_InTheirOrder_ProtectIsolation(t *testing.T) {
	for _, promise := range promises {
		t.Run(promise.name, func(t *testing.T) {
			w, kept := promise.prepare(t)
			did, _, err := w.look()
			require.NoError(t, err)
			assert.True(t, kept(did), "%v, %+v", did, w.ready())
		})
	}
}

// This is the control of the test above.
func TestSteps_AnyTwoAreSwapped_APromiseIsBroken(t *testing.T) {
	pairs := [][2]string{{"list of hosts", "hosts and peers"}}
	for i, first := range isolatingSteps {
		for _, second := range isolatingSteps[i+1:] {
			pairs = append(pairs, [2]string{first, second})
		}
	}
	for _, pair := range pairs {
		t.Run(pair[0]+", "+pair[1], func(t *testing.T) {
			for _, promise := range promises {
				w, kept := promise.prepare(t)
				w.swap(pair[0], pair[1])
				did, _, err := w.look()
				require.NoError(t, err)
				if !kept(did) {
					return
				}
			}
			t.Error("no promise depends on the order of these steps")
		})
	}
}

func TestUncleanSandbox_WithoutItsPolicy_IsDeleted(t *testing.T) {
	w := uncleanWorld(t)
	w.Delete(w.name, &networkingv1.NetworkPolicy{})
	w.Fails[createPolicy] = errQuota
	did, _, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{createPolicy, "delete Sandbox"}, did)
}

func TestMember_WaitsForItsHosts_AndGetsItsPeersMeanwhile(t *testing.T) {
	w := memberWorld(t)
	w.change(func(s *v1alpha1.Sandbox) { s.Status.Hosts = &v1alpha1.HostsStatus{Generation: 1} })
	readPods := 0
	w.Before["get Pod"] = func(client.Object) { readPods++ }
	_, _, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, v1alpha1.ReasonWaitingForEgressProxy, w.ready().Reason)
	assert.Equal(t, 2, readPods, "its own pod, and then that of each member for the roster")
}

func (w *world) swap(first, second string) {
	steps := w.r.steps
	i := slices.IndexFunc(steps, func(s listedStep) bool { return s.name == first })
	j := slices.IndexFunc(steps, func(s listedStep) bool { return s.name == second })
	steps[i], steps[j] = steps[j], steps[i]
	// A pod needs the rules that the step of its policy finds.
	w.r.steps = slices.Insert(steps, 0, listedStep{"rules", always,
		func(_ context.Context, work *step.Work) (lifecycle.Obstacle, error) {
			work.Egress = &step.Egress{}
			return lifecycle.Obstacle{}, nil
		}})
}

func (w *world) change(change func(*v1alpha1.Sandbox)) {
	setuptest.Update(w.World, w.name, &v1alpha1.Sandbox{}, change)
}

// opens makes a guarded pod run, and records that its container has had its order.
func (w *world) opens() {
	w.settle()
	w.pod("-0", func(pod *corev1.Pod) {
		setuptest.Running(pod, setuptest.ImageID, 0)
		pod.Status.ContainerStatuses[0].ContainerID = "first"
	})
	pod := w.pod("-0", func(*corev1.Pod) {})
	w.change(func(s *v1alpha1.Sandbox) {
		s.Status.Use = new(reuse.Facts{Sandbox: s, Pod: pod}.NextUse())
		s.Status.Use.Original = "files"
	})
}

// uncleanWorld has a Sandbox whose pod still runs the container of an earlier claim.
func uncleanWorld(t *testing.T) *world {
	w := newWorld(t, func(s *v1alpha1.Sandbox) {
		s.Spec.Class.Reuse = true
		s.Spec.Class.GatewayOnly = true
	})
	w.opens()
	w.change(func(s *v1alpha1.Sandbox) {
		s.Spec.Reuses++
		lifecycle.BeginCleaning(s, w.Now.Now())
	})
	return w
}

// memberWorld has a Sandbox with a snapshot to restore, whose only peer has no pod.
func memberWorld(t *testing.T) restoreWorld {
	w := newRestoreWorld(t, func(s *v1alpha1.Sandbox) {
		s.Spec.Group = &v1alpha1.GroupMembership{UID: "group", Member: "app"}
		s.Spec.Group.Members = []v1alpha1.GroupMember{{Name: "app"}, {Name: "db"}}
	})
	ended, cancel := context.WithCancel(t.Context())
	cancel() // so that no roster is sent to the pod's made-up address
	require.NoError(t, w.r.rosters.Deliveries.Start(ended, nil))
	w.claimsSnapshot()
	w.opens()
	return w
}

func (w restoreWorld) isRestoring() bool {
	container := v1alpha1.RestoredContainer{PodUID: w.pod("-0", func(*corev1.Pod) {}).UID}
	return w.r.restore.Restores.Get(client.ObjectKeyFromObject(w.sandbox()), container) != nil
}
