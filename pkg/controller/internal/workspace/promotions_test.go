package workspace

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const promoted = v1alpha1.ReasonPromoted

func TestPromotion_Sync_ChangesTheProject_AndUndoRestoresIt(t *testing.T) {
	w := editedWorld(t)
	name := w.sync()
	for _, want := range [][]string{
		{"create NetworkPolicy", createPod, writeVersion}, nil, {"patch status SandboxClaim", writeVersion, deletePod}, nil,
	} {
		did, _, err := w.look()
		require.NoError(t, err)
		assert.Equal(t, want, did)
		w.advance(promotePod)
	}
	status := w.ends(name, promoted)
	assert.Equal(t, "1 added, 1 changed, 1 removed, 0 skipped, 0 in conflict", status.Message)
	assert.Contains(t, status.Changes, v1alpha1.ProjectChange{Path: "main.go", Action: task.ActionChanged})
	assert.Equal(t, edited, w.tree(project))

	w.Fails["patch NetworkPolicy"] = assert.AnError // it is as it was built
	w.ends(w.sync(w.following(name, v1alpha1.CauseUndo)), promoted)
	assert.Equal(t, original, w.tree(project))
	assert.Equal(t, name, w.claim().LastSyncedVersion)
	assert.Equal(t, w.version(name).Status.EndedAt, w.claim().LastSyncedAt)
	assert.Empty(t, w.events)
}

func TestPromotion_Preview_ChangesNothing_AndItsDigestAdmitsOnlyTheSameChanges(t *testing.T) {
	w := editedWorld(t)
	name := w.sync(preview)
	status := w.ends(name, v1alpha1.ReasonPreviewed)
	assert.Len(t, status.Changes, 3)
	assert.Empty(t, w.claim().LastSyncedVersion)

	expect := func(spec *v1alpha1.ProjectVersionSpec) { spec.Expect = status.Digest }
	w.write("sandboxes/a", tree{"added": "otherwise"})
	w.ends(w.sync(expect), task.ReasonPlanChanged)
	assert.Equal(t, original, w.tree(project))
	w.write("sandboxes/a", edited)
	w.ends(w.sync(expect), promoted)

	w.goes(name, &v1alpha1.ProjectVersion{})
	assert.WithinDuration(t, status.EndedAt.Add(time.Hour), w.Now.Now(), resync)
}

func TestPromotion_RefusedBeforeAnEnd_TheWorkStaysUntilARetryCompletes(t *testing.T) {
	w := editedWorld(t)
	w.write(project, tree{"main.go": "a person's"})
	name := w.sync(beforeEnd)
	w.EndSandbox("a")
	w.ends(name, task.ReasonConflicts)
	assert.Contains(t, w.claim().SyncError, name+": Conflicts")
	assert.Contains(t, w.events, "Warning Conflicts")
	w.runFor(10 * time.Minute)

	keepBoth := func(spec *v1alpha1.ProjectVersionSpec) { spec.Conflicts = v1alpha1.ConflictsKeepBoth }
	w.ends(w.sync(w.following(name, v1alpha1.CauseRetry), keepBoth), promoted)
	assert.Equal(t, tree{"main.go": "a person's", "main.go.conflict-2": "newer", "added": "y"}, w.tree(project))
	assert.Contains(t, w.events, "look for the *.conflict-2")
	assert.Empty(t, w.claim().SyncError)
	w.goes("a", &v1alpha1.Sandbox{})
}

func TestPromotion_CannotFinish_HoldsUpItsOwnProjectOnly(t *testing.T) {
	w := editedWorld(t)
	first, second := w.sync(), w.sync()
	other := w.sync(func(spec *v1alpha1.ProjectVersionSpec) {
		spec.Project, spec.Directory = "projects/other", "sandboxes/gone"
	})
	w.node = func(pod *corev1.Pod) {
		if workspacepod.WorksFor(pod)[0] == w.version(first).UID {
			w.answering(task.Answer{Reason: task.ReasonVolumeFull, Message: "no space left", Again: true})(pod)
		} else {
			w.healthy(pod)
		}
	}
	w.ends(other, task.ReasonFilesGone)
	w.runFor(7 * time.Minute)
	assert.Equal(t, "no space left; a new pod will continue after a delay", w.version(first).Status.Message)
	assert.Equal(t, v1alpha1.ReasonInLine, w.version(second).Status.Reason)
	assert.Equal(t, 2, w.gauge(overdueDesc, task.CommandPromote))

	w.node = w.healthy
	assert.Zero(t, w.ends(second, promoted).Changed)
	assert.EqualValues(t, 1, w.ends(first, promoted).Changed)
}

func TestPromotion_MoreVersionsThanAreKept_TheOldestGoesWithItsDirectory(t *testing.T) {
	w := editedWorld(t)
	for i := range 3 {
		w.write("sandboxes/a", tree{strconv.Itoa(i): "more"})
		w.ends(w.sync(), promoted)
	}
	all := w.Versions()
	w.goes(all[0].Name, &v1alpha1.ProjectVersion{})
	assert.Equal(t, all[1:], w.Versions())
	assert.NoDirExists(t, w.path(task.Promotions+"/"+string(all[0].UID)))
	assert.DirExists(t, w.path(task.Promotions+"/"+string(all[1].UID)))
}

func TestPromotion_ItsLogCannotBeRead_AndItsClaimWasReplaced_EndsAllTheSame(t *testing.T) {
	w := editedWorld(t)
	w.Fails["read log"] = assert.AnError
	status := w.ends(w.sync(func(spec *v1alpha1.ProjectVersionSpec) { spec.ClaimRef.UID = "earlier" }), promoted)
	assert.Empty(t, status.Changes)
	assert.Empty(t, w.claim().LastSyncedVersion)
}

func TestPromotion_DeletedBeforeItBegan_TheProjectIsUntouched(t *testing.T) {
	w := editedWorld(t)
	name := w.sync()
	w.Delete(name, &v1alpha1.ProjectVersion{})
	w.ends(name, task.ReasonAbandoned)
	w.goes(name, &v1alpha1.ProjectVersion{})
	assert.Equal(t, original, w.tree(project))
}

func TestPromotion_TheStoreLosesItWhileItRuns_ItsPodFinishes(t *testing.T) {
	w := editedWorld(t)
	name := w.sync()
	w.step()
	w.Lags["ProjectVersion "+name] = nil
	w.goes(promotePod, &corev1.Pod{})
	assert.Equal(t, edited, w.tree(project))
}

func TestPromotion_ItsPodsAreKilled_IsGivenUpUnlessItHasChangedTheProject(t *testing.T) {
	for reason, want := range map[string]tree{task.ReasonAbandoned: original, promoted: edited} {
		t.Run(reason, func(t *testing.T) {
			w, killed := editedWorld(t), 0
			w.node = func(pod *corev1.Pod) {
				if reason == promoted {
					w.execute(pod.Spec.Containers[0])
				}
				killing(pod)
				if killed++; killed == maxDeaths {
					w.node = w.healthy
				}
			}
			w.ends(w.sync(), reason)
			assert.Equal(t, want, w.tree(project))
			assert.Contains(t, w.events, "reported no result: its container ended with exit code 137 (OOMKilled)")
		})
	}
}

func TestPromotion_OneKilledPodIsSeenManyTimes_IsNotGivenUp(t *testing.T) {
	w := editedWorld(t)
	name := w.sync()
	w.node, w.Fails[deletePod] = killing, assert.AnError
	for range 2 * maxDeaths {
		w.step()
	}
	w.node, w.Fails[deletePod] = w.healthy, nil
	w.ends(name, promoted)
}

// crashes are what can happen between any two writes.
var crashes = map[string]func(*world){
	"nothing else": func(*world) {},
	"a new leader": (*world).newLeader,
	"a new leader and lost pods": func(w *world) {
		w.newLeader()
		for _, name := range []string{promotePod, removePod} {
			if w.pod(name) != nil {
				w.Delete(name, &corev1.Pod{})
				w.EndPod(name)
			}
		}
	},
}

// promoteAndRemove takes an ended Sandbox from its promotion to its removal, and calls between before each step.
func (w *world) promoteAndRemove(between func()) {
	w.Helper()
	name, endings := w.sync(beforeEnd), map[string]bool{}
	w.EndSandbox("a")
	w.until(func() bool {
		between()
		if version := w.version(name); version.Status.Phase.Ended() {
			endings[version.ResourceVersion] = true
		}
		return !w.Read("a", &v1alpha1.Sandbox{}) && w.pod(promotePod) == nil && w.pod(removePod) == nil
	})
	assert.Len(w, endings, 1)
	assert.Len(w, w.ends(name, promoted).Changes, 3)
	assert.Equal(w, name, w.claim().LastSyncedVersion)
	assert.Equal(w, edited, w.tree(project))
	assert.NoDirExists(w, w.path("sandboxes/a"))
}

func TestPromotion_ACrashAtAnyStep_CompletesOnce(t *testing.T) {
	all := 0
	editedWorld(t).promoteAndRemove(func() { all++ })
	for _, name := range []string{"a new leader", "a new leader and lost pods"} {
		for at := 1; at < all; at++ {
			t.Run(fmt.Sprintf("%s after step %d", name, at), func(t *testing.T) {
				w, steps := editedWorld(t), 0
				w.promoteAndRemove(func() {
					if steps == at {
						crashes[name](w)
					}
					steps++
				})
			})
		}
	}
}

func TestPromotion_AnyWriteFails_CompletesOnce(t *testing.T) {
	writes := map[string]int{"create NetworkPolicy": 1, createPod: 2, writeVersion: 2, "patch status SandboxClaim": 1, deletePod: 2, "patch Sandbox": 1}
	for name, crash := range crashes {
		for write, times := range writes {
			for at := 1; at <= times; at++ {
				t.Run(fmt.Sprintf("%s number %d, then %s", write, at, name), func(t *testing.T) {
					w, calls := editedWorld(t), 0
					w.Before[write] = func(client.Object) {
						if calls++; calls == at {
							w.Fails[write] = assert.AnError
						}
					}
					w.promoteAndRemove(func() {
						if len(w.Fails) > 0 {
							clear(w.Fails)
							crash(w)
						}
					})
					assert.GreaterOrEqual(t, calls, at)
				})
			}
		}
	}
}

func TestPromotion_HasFailed_AndANewLeadersCacheLags_IsNotRunAgain(t *testing.T) {
	w := editedWorld(t)
	name := w.sync()
	w.Lags["ProjectVersion "+name] = w.version(name)
	setuptest.Update(w.World, name, &v1alpha1.ProjectVersion{}, func(v *v1alpha1.ProjectVersion) { v.Status.Phase = v1alpha1.PromotionFailed })
	did, _, err := w.look()
	require.NoError(t, err)
	assert.NotContains(t, did, createPod)
}
