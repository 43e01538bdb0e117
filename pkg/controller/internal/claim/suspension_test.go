package claim

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// diskWorld has a Bound claim of a class with snapshots, whose pod is a server of the test.
type diskWorld struct {
	*world
	// calls has the method and the body of each call to the tool server.
	calls       chan string
	awaitQueued func()
}

func newDiskWorld(t *testing.T) diskWorld {
	w := diskWorld{world: boundWorld(t), calls: make(chan string, 100)}
	toolServer := httptest.NewServer(http.HandlerFunc(func(answer http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.calls <- r.Method + " " + string(body)
		answer.WriteHeader(http.StatusNoContent)
	}))
	t.Cleanup(toolServer.Close)
	address := toolServer.Listener.Addr().(*net.TCPAddr)
	s := w.changeSandbox(func(s *v1alpha1.Sandbox) {
		setuptest.WithSnapshots(s)
		s.Spec.Class.Ports[0].Port = int32(address.Port)
		s.Status.Restarts = new(int32(0))
	})
	pod := sandboxpod.Pod(s, s.Status.PodName)
	w.Create(pod)
	setuptest.Update(w.World, pod.Name, pod, func(pod *corev1.Pod) {
		setuptest.Running(pod, setuptest.ImageID, 0)
		pod.Status.PodIP = address.IP.String()
	})
	w.newLeader()
	return w
}

func (w *diskWorld) newLeader() {
	w.r = &Reconciler{Clusters: w.Clusters}
	w.awaitQueued = w.StartTasks(&w.r.reports)
}

func (w diskWorld) changeSandbox(change func(*v1alpha1.Sandbox)) *v1alpha1.Sandbox {
	return setuptest.Update(w.World, w.sandbox, &v1alpha1.Sandbox{}, change)
}

func (w diskWorld) claim() *v1alpha1.SandboxClaim {
	claim := &v1alpha1.SandboxClaim{}
	require.True(w, w.Read("a", claim))
	return claim
}

func (w diskWorld) reconciles() time.Duration {
	w.Helper()
	result, err := w.r.Reconcile(w.Context(), setup.Named(setuptest.Namespace, "a")[0])
	require.NoError(w, err)
	return result.RequeueAfter
}

func (w diskWorld) requests() {
	w.change(func(c *v1alpha1.SandboxClaim) { require.True(w, lifecycle.BeginSuspension(c, false, w.Now.Now())) })
}

// attemptEnds ends the snapshot that the controller creates with this reason, and lets the controller see it once.
func (w diskWorld) attemptEnds(reason string) *v1alpha1.SandboxSnapshot {
	w.Helper()
	w.Settle(w.r, "a")
	require.False(w, w.sandboxSuspends(), "the pod stays until the snapshot is Ready")
	id := lifecycle.SuspensionSnapshotID(w.claim())
	snapshot := setuptest.Update(w.World, id, &v1alpha1.SandboxSnapshot{}, func(snapshot *v1alpha1.SandboxSnapshot) {
		snapshot.Status = v1alpha1.SandboxSnapshotStatus{Phase: v1alpha1.SnapshotFailed, Reason: reason, Message: "as it says"}
		if reason == v1alpha1.ReasonStored {
			snapshot.Status = setuptest.ReadySnapshot(id).Status
		}
	})
	w.reconciles()
	return snapshot
}

// reported returns the controller's next call to the tool server.
func (w diskWorld) reported() string {
	w.Helper()
	w.reconciles()
	call := waittest.Receive(w.T, w.calls)
	w.awaitQueued()
	w.reconciles()
	return call
}

// resumes suspends the claim, and gives it a new pod that has not been restored yet.
func (w diskWorld) resumes() *v1alpha1.SandboxSnapshot {
	w.Helper()
	w.requests()
	snapshot := w.attemptEnds(v1alpha1.ReasonStored)
	w.changeSandbox(func(s *v1alpha1.Sandbox) { s.Status.Restarts = nil })
	w.woken(v1alpha1.PhasePending, v1alpha1.ReasonCreating, 30)
	w.reports(v1alpha1.SandboxPending, v1alpha1.ReasonRestoring)
	w.changeSandbox(func(s *v1alpha1.Sandbox) { s.Status.Restarts = new(int32(0)) })
	return snapshot
}

func (w diskWorld) snapshots() []v1alpha1.SandboxSnapshot {
	var all v1alpha1.SandboxSnapshotList
	require.NoError(w, w.Own.Live.List(w.Context(), &all))
	return all.Items
}

var dueBy = map[string]func(diskWorld){
	"suspendIdle": func(w diskWorld) {
		w.changeSandbox(func(s *v1alpha1.Sandbox) { s.Spec.Class.SuspendIdle = true })
		w.Now.Step(idle)
	},
	"endAt": func(w diskWorld) {
		w.change(func(c *v1alpha1.SandboxClaim) {
			c.Spec.SuspendAtEnd = true
			c.Status.EndAt = &metav1.Time{Time: setuptest.Began.Add(time.Second)}
		})
		w.Now.Step(time.Second)
	},
}

func TestSuspension_DeletesThePod_OnlyWhenItsSnapshotIsReady(t *testing.T) {
	for name, begin := range map[string]func(diskWorld){
		"requested": diskWorld.requests, "idle": dueBy["suspendIdle"], "at its end": dueBy["endAt"],
	} {
		t.Run(name, func(t *testing.T) {
			w := newDiskWorld(t)
			begin(w)
			w.Settle(w.r, "a")
			w.Now.Step(2 * idle)
			assert.False(t, w.suspends(), "no deadline ends it while its snapshot is being taken")
			assert.Equal(t, v1alpha1.PhaseBound, w.status().Phase)

			snapshot := w.attemptEnds(v1alpha1.ReasonStored)
			assert.True(t, w.suspends())
			assert.True(t, snapshot.Spec.Suspension && snapshot.Spec.Keep)
			assert.Equal(t, []string{snapshot.Name}, lifecycle.SnapshotsNeededBy(w.claim()))
			assert.Nil(t, w.status().Suspension)
			assert.Empty(t, w.calls, "its processes never continue")
		})
	}
}

func TestRequestedSuspension_Fails_TheProcessesContinue_EvenUnderAnotherLeader(t *testing.T) {
	w := newDiskWorld(t)
	w.requests()
	w.Settle(w.r, "a")
	w.Now.Step(2 * idle)
	w.attemptEnds(v1alpha1.ReasonTooLarge)
	const failure = "the suspension has failed. The sandbox keeps running. The cause (TooLarge): as it says"
	assert.Equal(t, failure, lifecycle.SuspensionFailure(w.claim()))
	assert.Contains(t, w.Recorded()[0], "Warning SuspensionFailed")

	w.newLeader()
	assert.Equal(t, "DELETE ", w.reported())
	assert.Nil(t, w.status().Suspension)
	assert.Equal(t, idle, w.Settle(w.r, "a").RequeueAfter, "the attempt has counted as use")

	w.requests()
	assert.Empty(t, lifecycle.SuspensionFailure(w.claim()))
	w.attemptEnds(v1alpha1.ReasonStored)
	assert.True(t, w.suspends())
}

func TestInterruptedSuspension_IsTakenAgain_ButNotForEver(t *testing.T) {
	w := newDiskWorld(t)
	w.requests()
	for range 2 {
		w.attemptEnds(v1alpha1.ReasonInterrupted)
		require.True(t, lifecycle.AwaitsSuspension(w.claim()))
		require.Empty(t, lifecycle.SuspensionFailure(w.claim()))
		w.Now.Step(w.reconciles())
	}
	assert.Empty(t, w.calls, "its processes stay stopped in between")
	w.attemptEnds(v1alpha1.ReasonInterrupted)
	assert.Contains(t, lifecycle.SuspensionFailure(w.claim()), "(Interrupted)")
	assert.Len(t, w.snapshots(), 3)
}

func TestRequestedSuspension_ThePodIsLost_TheCallerLearnsOfIt(t *testing.T) {
	w := newDiskWorld(t)
	w.requests()
	w.attemptEnds(v1alpha1.ReasonInterrupted)
	w.Now.Step(time.Second)
	w.changeSandbox(func(s *v1alpha1.Sandbox) {
		s.Status.LastDisruption = podstate.Loss(s, nil, w.Now.Now())
		s.Status.Restarts = nil
	})
	w.reports(v1alpha1.SandboxPending, v1alpha1.ReasonCreating)
	w.reconciles()
	assert.Regexp(t, `\(OriginLost\): .* its pod was deleted`, lifecycle.SuspensionFailure(w.claim()))
	assert.False(t, lifecycle.IsSuspended(w.claim()))
}

func TestDueSuspension_KeepsFailing_TheClaimStaysForItsRetention(t *testing.T) {
	for name, begin := range dueBy {
		t.Run(name, func(t *testing.T) {
			w := newDiskWorld(t)
			w.r.Workspaces.SuspensionRetention = 5 * time.Hour
			begin(w)
			deadline := w.Now.Now().Add(5 * time.Hour)
			for w.Now.Now().Before(deadline) {
				w.attemptEnds(v1alpha1.ReasonTooLarge)
				require.Regexp(t, "^PUT .* it ends at "+deadline.UTC().Format(time.RFC3339), w.reported())
				require.False(t, lifecycle.AwaitsSuspension(w.claim()), "callers reach it, to download")
				require.WithinDuration(t, deadline, w.status().RetainedUntil.Time, time.Second)
				w.Now.Step(w.reconciles())
			}
			assert.Equal(t, deadline, w.Now.Now())
			w.attemptEnds(v1alpha1.ReasonTooLarge)
			w.reconciles()
			assert.False(t, w.Read("a", &v1alpha1.SandboxClaim{}))
			assert.Len(t, w.snapshots(), 21, "the delay grows from 10 seconds to 5 minutes, and then to an hour")
			assert.Regexp(t, `Warning Reaped .*\(TooLarge\)`, w.Recorded())
		})
	}
}

func TestDueSuspension_ARetrySucceeds_TheClaimIsSuspended(t *testing.T) {
	w := newDiskWorld(t)
	dueBy["endAt"](w)
	w.attemptEnds(v1alpha1.ReasonStoreUnavailable)
	w.reported()
	w.Now.Step(w.reconciles())
	w.attemptEnds(v1alpha1.ReasonStored)
	assert.True(t, w.suspends())
	assert.Empty(t, v1alpha1.Warnings(w.status().Conditions))
}

func TestDueSuspension_ARequest_RetriesAtOnce_AndTheClaimShowsItsRetention(t *testing.T) {
	w := newDiskWorld(t)
	dueBy["endAt"](w)
	w.attemptEnds(v1alpha1.ReasonTooLarge)
	w.reported()
	w.change(func(c *v1alpha1.SandboxClaim) {
		require.True(t, lifecycle.RequestSuspension(c, &v1alpha1.SandboxClassSpec{Snapshots: new(true)}, w.Now.Now()))
	})
	w.attemptEnds(v1alpha1.ReasonStored)
	assert.True(t, w.suspends())
	assert.WithinDuration(t, w.Now.Now().Add(retention), w.status().RetainedUntil.Time, time.Second)
}

func TestResume_ThatDoesNotFinish_LeavesTheClaimSuspended_WithTheSameSnapshot(t *testing.T) {
	for name, tt := range map[string]struct {
		happens func(diskWorld)
		failure string
	}{
		"the archive is damaged": {
			func(w diskWorld) { w.reports(v1alpha1.SandboxPending, v1alpha1.ReasonResumeFailed) }, "as the Sandbox says",
		},
		"the image cannot be pulled": {happens: func(w diskWorld) {
			w.reports(v1alpha1.SandboxPending, v1alpha1.ReasonImagePullBackOff)
			w.Now.Step(w.Settle(w.r, "a").RequeueAfter)
		}},
		"its caller suspends it again": {happens: diskWorld.requests},
		"it reaches its endAt":         {happens: dueBy["endAt"]},
	} {
		t.Run(name, func(t *testing.T) {
			w := newDiskWorld(t)
			snapshot := w.resumes()
			require.False(t, w.suspends())
			tt.happens(w)
			assert.True(t, w.suspends())
			assert.Equal(t, snapshot.UID, w.status().SnapshotRef.UID)
			assert.Len(t, w.snapshots(), 1, "half a restore is never saved")
			assert.Equal(t, tt.failure, lifecycle.ResumeFailure(w.claim()))

			w.woken(v1alpha1.PhasePending, v1alpha1.ReasonResuming, 30)
			assert.Empty(t, lifecycle.ResumeFailure(w.claim()))
		})
	}
}

func TestResumedSandbox_ThatIsNoLongerReady_GetsANewSnapshot(t *testing.T) {
	w := newDiskWorld(t)
	earlier := w.resumes()
	w.changeSandbox(func(s *v1alpha1.Sandbox) { s.Status.Restored = &v1alpha1.RestoredContainer{} })
	w.reports(v1alpha1.SandboxPending, v1alpha1.ReasonPodNotReady)
	w.Now.Step(w.Settle(w.r, "a").RequeueAfter)
	later := w.attemptEnds(v1alpha1.ReasonStored)
	assert.NotEqual(t, earlier.Name, later.Name)
	assert.Equal(t, []string{later.Name}, lifecycle.SnapshotsNeededBy(w.claim()))
}
