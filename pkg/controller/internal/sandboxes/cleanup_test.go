package sandboxes

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestDeletedSandbox_ItsPolicyStaysUntilItsPodHasGone_AndItUntilAllHas(t *testing.T) {
	w := readyWorld(t)
	w.Delete(w.name, &v1alpha1.Sandbox{})
	did, _, err := w.look()
	require.NoError(t, err)
	assert.ElementsMatch(t, []string{"delete Service", "delete EndpointSlice", "delete Pod"}, did)
	w.assertExist(true, false, false, true)
	did, _, err = w.look()
	require.NoError(t, err)
	assert.Empty(t, did)

	w.EndPod(w.name + "-0")
	did, _, err = w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{"read Pod", "delete NetworkPolicy", "patch Sandbox"}, did)
	assert.False(t, w.Read(w.name, &v1alpha1.Sandbox{}))
	w.settle()
}

func TestDeletedSandbox_ItsPodLostItsLabel_ThePolicyStaysUntilThePodHasGone(t *testing.T) {
	w := readyWorld(t)
	w.pod("-0", func(pod *corev1.Pod) { delete(pod.Labels, v1alpha1.LabelSandboxUID) })
	w.Delete(w.name, &v1alpha1.Sandbox{})
	for range 2 {
		_, after, err := w.look()
		require.NoError(t, err)
		assert.Equal(t, setup.Soon, after, "no event reports its end")
		w.assertExist(true, false, false, true)
	}
	w.EndPod(w.name + "-0")
	_, _, err := w.look()
	require.NoError(t, err)
	assert.False(t, w.Read(w.name, &v1alpha1.Sandbox{}))
}

func TestDeletedSandbox_ACallFails_ItIsRetried(t *testing.T) {
	for _, call := range []string{"delete Service", "delete Pod", "read Pod", "delete NetworkPolicy", "patch Sandbox"} {
		t.Run(call, func(t *testing.T) {
			w := readyWorld(t)
			w.EndPod(w.name + "-0")
			w.Delete(w.name, &v1alpha1.Sandbox{})
			w.Fails[call] = assert.AnError
			_, _, first := w.look()
			_, _, second := w.look()
			require.ErrorIs(t, errors.Join(first, second), assert.AnError)
			require.True(t, w.Read(w.name, &v1alpha1.Sandbox{}))
			clear(w.Fails)
			w.settle()
			w.assertExist(false, false, false, false)
			assert.False(t, w.Read(w.name, &v1alpha1.Sandbox{}))
		})
	}
}

func TestClaimEnded(t *testing.T) {
	claim := func(change func(*v1alpha1.SandboxClaim)) func(*world) {
		return func(w *world) { setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, change) }
	}
	deleted := func(finalizers ...string) func(*world) {
		return func(w *world) {
			claim(func(c *v1alpha1.SandboxClaim) { c.Finalizers = finalizers })(w)
			w.Delete("a", &v1alpha1.SandboxClaim{})
		}
	}
	earlier := setuptest.Claim("a")
	earlier.UID, earlier.Labels, earlier.DeletionTimestamp = "earlier", map[string]string{"team": "x"}, &metav1.Time{Time: setuptest.Began}
	for name, tt := range map[string]struct {
		happens func(*world)
		deletes bool
	}{
		"the claim uses the Sandbox: stays":       {func(*world) {}, false},
		"it failed: goes":                         {claim(func(c *v1alpha1.SandboxClaim) { c.Status.Phase = v1alpha1.PhaseFailed }), true},
		"it is being deleted in foreground: goes": {deleted(v1alpha1.FinalizerForeground), true},
		"it is being deleted with orphans: stays": {deleted(v1alpha1.FinalizerOrphan), false},
		"it has gone: goes":                       {deleted(), true},
		"it has gone, and orphaned it: stays": {func(w *world) {
			deleted()(w)
			setuptest.Update(w.World, w.name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) {
				s.Annotations = map[string]string{v1alpha1.AnnotationKeep: "a"}
			})
		}, false},
		"it has gone, and another has its name: goes": {func(w *world) { deleted()(w); w.Create(earlier.DeepCopy()) }, true},
		"the cache does not have it yet: stays":       {func(w *world) { w.Lags["SandboxClaim a"] = nil }, false},
		"the cache still has an earlier one: stays":   {func(w *world) { w.Lags["SandboxClaim a"] = earlier }, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := readyWorld(t)
			tt.happens(w)
			_, _, err := w.look()
			require.NoError(t, err)
			assert.Equal(t, tt.deletes, w.sandbox().DeletionTimestamp != nil)
		})
	}
}

func TestClaimEnded_ItIsReadLive_UnlessTheWatchHasShownItsDeletion(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*v1alpha1.SandboxClaim)
		reads  bool
	}{
		"its deletion":                {func(*v1alpha1.SandboxClaim) {}, false},
		"that of an earlier namesake": {func(c *v1alpha1.SandboxClaim) { c.UID = "earlier" }, true},
		"that of its earlier name":    {func(c *v1alpha1.SandboxClaim) { c.Name = "earlier" }, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := readyWorld(t)
			shown := setuptest.Claim("a")
			tt.change(shown)
			w.Delete("a", &v1alpha1.SandboxClaim{})
			assert.True(t, w.r.rememberDeletions().Delete(event.TypedDeleteEvent[*v1alpha1.SandboxClaim]{Object: shown}))
			did, _, err := w.look()
			require.NoError(t, err)
			assert.Equal(t, tt.reads, slices.Contains(did, "read SandboxClaim"))
			assert.Contains(t, did, "delete Sandbox")
		})
	}
}

func TestMissingObject_TheStoreIsNotConfirmed_NothingIsDeleted(t *testing.T) {
	for name, lose := range map[string]func(*world){
		"the claim":   func(w *world) { w.Delete("a", &v1alpha1.SandboxClaim{}) },
		"the Sandbox": (*world).remove,
		"the claim, as the watch has shown": func(w *world) {
			w.Delete("a", &v1alpha1.SandboxClaim{})
			w.r.rememberDeletions().Delete(event.TypedDeleteEvent[*v1alpha1.SandboxClaim]{Object: setuptest.Claim("a")})
		},
		"the Sandbox, and another has its name": func(w *world) {
			w.remove()
			w.Create(setuptest.Sandbox(setuptest.Claim("a")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := readyWorld(t)
			lose(w)
			lost := errors.New("the store is another one")
			w.r.Confirm = func(context.Context) error { return lost }
			_, _, err := w.look()
			require.ErrorIs(t, err, lost)
			w.assertExist(true, true, true, true)
		})
	}
}

func TestUnknownSandbox(t *testing.T) {
	t.Run("somebody removed its finalizer: its objects go, the policy last", func(t *testing.T) {
		w := readyWorld(t)
		w.remove()
		_, _, err := w.look()
		require.NoError(t, err)
		w.assertExist(true, false, false, true)
		w.EndPod(w.name + "-0")
		w.settle()
		w.assertExist(false, false, false, false)
	})
	t.Run("the cache does not have it yet: its objects stay", func(t *testing.T) {
		w := readyWorld(t)
		w.Lags["Sandbox "+w.name] = nil
		did, _, err := w.look()
		require.NoError(t, err)
		assert.Equal(t, []string{"read Sandbox"}, did)
	})
	t.Run("an object that only has its name: stays", func(t *testing.T) {
		w := newWorld(t)
		w.remove()
		w.Create(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: w.name}})
		w.settle()
		w.assertExist(false, false, true, false)
	})
}
