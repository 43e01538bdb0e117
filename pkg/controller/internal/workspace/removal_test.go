package workspace

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestRemoval_EndedSandboxes_OnePodRemovesTheirDirectoriesAndNoOther(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"a", "b", "live", "stopping"} {
		w.sandbox(name, v1alpha1.MountRoleScratch, "")
	}
	w.write("sandboxes/unowned", edited)
	w.write("sessions/unowned", edited)
	w.Delete("stopping", &v1alpha1.Sandbox{})
	w.EndSandbox("a")
	w.step()
	assert.Equal(t, workspacerules.RemovalDelay, w.Now.Since(setuptest.Began))
	w.EndSandbox("b")
	w.Before["patch Sandbox"] = func(s client.Object) { assert.NoDirExists(t, w.path("sandboxes/"+s.GetName())) }
	w.goes("a", &v1alpha1.Sandbox{})
	w.goes("b", &v1alpha1.Sandbox{})
	w.runFor(time.Hour)
	assert.Equal(t, []string{task.CommandRemove}, w.ran)
	for _, directory := range []string{project, "sandboxes/live", "sandboxes/stopping", "sandboxes/unowned", "sessions/unowned"} {
		assert.Len(t, w.tree(directory), 2, directory)
	}
	assert.Equal(t, 2, w.gauge(unownedDesc))
}

func TestBatch_HoldsWhatFitsOneTask(t *testing.T) {
	for length, want := range map[int]int{10: maxBatch, 1022: 60} {
		var b batch
		for range 600 {
			b.add(workspacerules.Directory{Owner: &v1alpha1.Sandbox{}, Path: strings.Repeat("a", length)})
			b.add(workspacerules.Directory{Owner: &v1alpha1.Sandbox{}, Path: "b", Content: "elsewhere"})
		}
		assert.Len(t, b.owners, want)
		assert.NotContains(t, b.paths, "b")
	}
}

func TestRemoval_TheCacheLacksAPromotion_ItsDirectoryStays(t *testing.T) {
	w := editedWorld(t)
	w.Lags["ProjectVersion "+w.sync(beforeEnd)] = nil
	w.EndSandbox("a")
	w.runFor(time.Minute)
	clear(w.Lags)
	w.goes("a", &v1alpha1.Sandbox{})
	assert.Equal(t, edited, w.tree(project))
}

func TestRemoval_OfASession_WaitsWhileItIsInUse(t *testing.T) {
	for name, use := range map[string]func(*world) (end func()){
		"a Sandbox mounts it": func(w *world) func() {
			w.sandbox("a", v1alpha1.MountRoleSession, "sessions/a")
			return func() { w.EndSandbox("a") }
		},
		"it has a claim that the cache lacks": func(w *world) func() {
			w.Create(setuptest.Claim("a"))
			w.Lags["SandboxClaim a"] = nil
			return func() { w.Delete("a", &v1alpha1.SandboxClaim{}) }
		},
		"the cache has an earlier record": func(w *world) func() {
			earlier := setuptest.Record("a")
			earlier.UID, earlier.DeletionTimestamp = "earlier", &metav1.Time{Time: setuptest.Began}
			w.Lags["WorkspaceDirectory a"] = earlier
			return func() { clear(w.Lags) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := endedSessionWorld(t)
			end := use(w)
			w.runFor(time.Minute)
			assert.Equal(t, edited, w.tree("sessions/a"))
			end()
			w.goes("a", &v1alpha1.WorkspaceDirectory{})
			assert.NoDirExists(t, w.path("sessions/a"))
		})
	}
}

// endedSessionWorld has the directory of a session whose record was deleted.
func endedSessionWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.Create(setuptest.Record("a"))
	w.write("sessions/a", edited)
	w.Delete("a", &v1alpha1.WorkspaceDirectory{})
	return w
}

func TestRemoval_SomebodyRemovesTheFinalizer_ThePodIsStopped(t *testing.T) {
	w := endedSessionWorld(t)
	w.step()
	require.NotNil(t, w.pod(removePod))
	setuptest.Update(w.World, "a", &v1alpha1.WorkspaceDirectory{}, func(record *v1alpha1.WorkspaceDirectory) { record.Finalizers = nil })
	w.goes(removePod, &corev1.Pod{})
	assert.Equal(t, edited, w.tree("sessions/a"))
}

func TestReconcile_AFactIsUncertain_NothingIsWritten(t *testing.T) {
	for name, doubt := range map[string]func(*world){
		"the store may have been replaced": func(w *world) {
			w.sync()
			w.r.Confirm = func(context.Context) error { return assert.AnError }
		},
		"the versions cannot be read": func(w *world) { w.Fails["read ProjectVersionList"] = assert.AnError },
		"the record cannot be read":   func(w *world) { w.Fails["read WorkspaceDirectory"] = assert.AnError },
		"the claim cannot be read":    func(w *world) { w.Fails["read SandboxClaim"] = assert.AnError },
		"the cache lacks the volume, which cannot be read": func(w *world) {
			w.Lags["PersistentVolumeClaim "+setuptest.Volume().Name], w.Fails["read PersistentVolumeClaim"] = nil, assert.AnError
		},
		"two Workspaces own the namespace": func(w *world) {
			second := setuptest.Workspace()
			second.Name = "second"
			w.Create(second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := endedSessionWorld(t)
			doubt(w)
			did, _, err := w.look()
			require.Error(t, err)
			assert.Empty(t, did)
		})
	}
}

func TestRemoval_Fails_TheOwnerStays_AndItIsTriedAgain(t *testing.T) {
	for says, fault := range map[string]func(*world){
		"reported no result": func(w *world) { w.node = killing },
		"cannot be created":  func(w *world) { w.Fails[createPod] = assert.AnError },
		"all failed":         func(w *world) { w.node = w.answering(task.Answer{Reason: task.ReasonFileError, Message: "all failed"}) },
		"one failed": func(w *world) {
			w.node = w.answering(task.Answer{Reason: task.ReasonFileError, Message: "one failed", Faulty: []int{0}})
		},
	} {
		t.Run(says, func(t *testing.T) {
			w := endedSessionWorld(t)
			w.Create(setuptest.Record("b"))
			w.Delete("b", &v1alpha1.WorkspaceDirectory{})
			fault(w)
			w.until(func() bool { return w.gauge(overdueDesc, task.CommandRemove) > 0 })
			assert.Regexp(t, "Warning FilesNotRemoved .*"+says, w.events)
			assert.Equal(t, says != "one failed", w.Read("b", &v1alpha1.WorkspaceDirectory{}))
			w.node, w.Fails[createPod] = w.healthy, nil
			w.goes("a", &v1alpha1.WorkspaceDirectory{})
			assert.NoDirExists(t, w.path("sessions/a"))
		})
	}
}

func TestVolume_IsDeleted_AllEndsAtOnce_ButAPromotionThatRuns(t *testing.T) {
	for reason, runs := range map[string]bool{promoted: true, task.ReasonFilesGone: false} {
		t.Run(reason, func(t *testing.T) {
			w := editedWorld(t)
			if !runs {
				w.node = stalling
			}
			first, second := w.sync(), w.sync(beforeEnd)
			w.step()
			w.EndSandbox("a")
			w.Delete(second, &v1alpha1.ProjectVersion{})
			w.Delete(setuptest.Volume().Name, &corev1.PersistentVolumeClaim{})
			deletedAt := w.Now.Now()
			w.ends(first, reason)
			w.goes(second, &v1alpha1.ProjectVersion{})
			w.goes("a", &v1alpha1.Sandbox{})
			w.goes(promotePod, &corev1.Pod{})
			assert.Equal(t, deletedAt, w.Now.Now())
		})
	}
}

func TestRemoval_ARestoredStoreBringsBackADeletedRecord_ItsFilesStay(t *testing.T) {
	w := endedSessionWorld(t)
	w.r.StoreSince = w.Now.Now().Add(time.Second)
	w.goes("a", &v1alpha1.WorkspaceDirectory{})
	assert.Equal(t, edited, w.tree("sessions/a"))
}
