package sandboxes

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

var (
	restored     = snapshotapi.Report{Done: true}
	movedImageID = strings.ReplaceAll(setuptest.ImageID, "1111", "2222")
)

// restoreWorld has a Sandbox of a class with snapshots, and a snapshot.
type restoreWorld struct {
	*world
	store       *setuptest.Store
	snapshot    *v1alpha1.SandboxSnapshot
	awaitQueued func()
}

func newRestoreWorld(t *testing.T, changes ...func(*v1alpha1.Sandbox)) restoreWorld {
	changes = append(changes, setuptest.WithSnapshots)
	w := restoreWorld{world: newWorld(t, changes...), snapshot: setuptest.ReadySnapshot("base")}
	w.store = w.InstallStore()
	w.r.Snapshots = w.Snapshots
	w.awaitQueued = w.StartTasks(&w.r.restore.Restores)
	return w
}

// claimsSnapshot makes the claim one that starts from the snapshot. If the pod exists already, it is like a pooled one.
func (w restoreWorld) claimsSnapshot() {
	w.Create(w.snapshot)
	setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, func(claim *v1alpha1.SandboxClaim) {
		claim.Spec.SnapshotRef = lifecycle.ReferenceTo(w.snapshot)
	})
}

func (w restoreWorld) runs(number, imageID string, restarts int32) {
	w.pod(number, func(pod *corev1.Pod) { setuptest.Running(pod, imageID, restarts) })
}

// restores starts a restore, has the store answer its orders, and returns the last of them.
func (w restoreWorld) restores(answers ...snapshotapi.Report) (order snapshotapi.Restore) {
	w.Helper()
	_, err := w.r.Reconcile(w.Context(), setup.Named(setuptest.Namespace, w.name)[0])
	require.NoError(w, err)
	require.Equal(w, v1alpha1.SandboxPending, w.status().Phase)
	require.Equal(w, v1alpha1.ReasonRestoring, w.ready().Reason)
	for _, answer := range answers {
		w.store.Answer(&order, answer)
	}
	w.awaitQueued()
	w.settle()
	return order
}

func (w restoreWorld) container(number string) corev1.Container {
	return w.pod(number, func(*corev1.Pod) {}).Spec.Containers[0]
}

func TestSnapshots_OnlyTheToolServersPortIsOpenToTheStore(t *testing.T) {
	admitsStore := func(w *world) (ports []networkingv1.NetworkPolicyPort) {
		w.settle()
		policy := &networkingv1.NetworkPolicy{}
		require.True(t, w.Read(w.name, policy))
		for _, rule := range policy.Spec.Ingress {
			if strings.Contains(rule.String(), snapshotapi.StoreName) {
				ports = append(ports, rule.Ports...)
			}
		}
		return ports
	}
	assert.Empty(t, admitsStore(newWorld(t)))
	ports := admitsStore(newWorld(t, setuptest.WithSnapshots, func(s *v1alpha1.Sandbox) {
		s.Spec.Class.Ports = append(s.Spec.Class.Ports, v1alpha1.ClassPort{Name: "web", Port: 3000})
	}))
	require.Len(t, ports, 1)
	assert.Equal(t, 8080, ports[0].Port.IntValue())
}

func TestRestore_ANewPodHasTheImagesDigest_AndIsReadyOnlyWithTheWholeArchive(t *testing.T) {
	w := newRestoreWorld(t)
	w.claimsSnapshot()
	w.settle()
	assert.Equal(t, setuptest.ImageID, w.container("-0").Image)
	assert.Subset(t, w.container("-0").Command, []string{"--await-snapshot", "--snapshot-volume=/tmp"})

	w.runs("-0", setuptest.ImageID, 0)
	order := w.restores(snapshotapi.Report{Error: snapshotapi.Errorf(snapshotapi.Interrupted, "broken")}, restored)
	assert.Equal(t, snapshotapi.Archive{Bytes: 100, SHA256: "abc"}, order.Archive)
	assert.Equal(t, "uid-of-base", order.Key.UID)
	assert.False(t, order.KeepVolumes)
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
}

func TestRestore_ARestartKeepsTheVolumes_AndANewPodGetsEverything(t *testing.T) {
	w := newRestoreWorld(t)
	w.claimsSnapshot()
	w.settle()
	w.runs("-0", setuptest.ImageID, 0)
	w.restores(restored)

	w.runs("-0", setuptest.ImageID, 1)
	wasRouted := true
	w.once("read SandboxSnapshot", func(client.Object) { wasRouted = w.Read(w.name+"-0", &discoveryv1.EndpointSlice{}) })
	assert.True(t, w.restores(restored).KeepVolumes)
	assert.False(t, wasRouted, "the Service must not lead to the bare image")
	w.assertExist(true, true, true, true)
	assert.Equal(t, v1alpha1.ReasonRestarted, w.status().LastDisruption.Reason)

	setuptest.Update(w.World, w.name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) {
		s.Annotations = map[string]string{v1alpha1.AnnotationKeep: "to look at it later"}
	})
	w.Delete(w.name+"-0", &corev1.Pod{})
	w.settle()
	w.runs("-1", setuptest.ImageID, 0)
	assert.False(t, w.restores(restored).KeepVolumes)
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
}

func TestRestore_APooledPodWhoseTagHasMoved_IsReplacedWithoutANotice(t *testing.T) {
	w := newRestoreWorld(t)
	w.settle()
	w.runs("-0", movedImageID, 0)
	w.settle()
	w.claimsSnapshot()
	w.restores()
	assert.Equal(t, setuptest.ImageID, w.container("-1").Image)

	w.runs("-1", setuptest.ImageID, 0)
	w.restores(restored)
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
	assert.Nil(t, w.status().LastDisruption)
}

// lacksImage has the kubelet refuse a pod that may not pull.
func (w restoreWorld) lacksImage(number string) {
	w.pod(number, func(pod *corev1.Pod) {
		state := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImageNeverPull"}}
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: v1alpha1.SandboxContainer, State: state}}
	})
	w.Now.Step(time.Minute)
	w.settle()
}

// triesTheNodesCopy returns a world whose first pod had the tag and reported another image than the snapshot's.
func triesTheNodesCopy(t *testing.T, imageID string) restoreWorld {
	w := newRestoreWorld(t)
	w.snapshot.Status.ImageID = imageID
	w.claimsSnapshot()
	w.settle()
	w.runs("-0", movedImageID, 0)
	w.restores()
	require.Equal(t, imageID, w.container("-1").Image)
	require.Equal(t, corev1.PullNever, w.container("-1").ImagePullPolicy)
	return w
}

func TestRestore_ADigestOfAnotherRepository_IsPulledFromTheClassesOwn(t *testing.T) {
	w := triesTheNodesCopy(t, strings.Replace(setuptest.ImageID, "shell", "private", 1))
	w.lacksImage("-1")
	assert.Equal(t, setuptest.ImageID, w.container("-2").Image)
	w.runs("-2", setuptest.ImageID, 0)
	w.restores(restored)
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
	assert.Nil(t, w.status().LastDisruption)
}

func TestRestore_ALoadedImage_IsFoundByItsID_OrFailsTheSandbox(t *testing.T) {
	loaded := "sha256:" + strings.Repeat("3", 64)
	w := triesTheNodesCopy(t, loaded)
	w.runs("-1", movedImageID, 0) // it has gained this digest
	w.restores(restored)
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)

	w = triesTheNodesCopy(t, loaded)
	w.lacksImage("-1")
	assert.Equal(t, v1alpha1.SandboxFailed, w.status().Phase)
	assert.Equal(t, v1alpha1.ReasonSnapshotNotRestorable, w.ready().Reason)
	assert.Contains(t, w.ready().Message, "it needs the image "+loaded)
}

func TestRestore_ThatCannotSucceed_FailsTheSandbox(t *testing.T) {
	for name, test := range map[string]struct {
		change       func(*v1alpha1.SandboxSnapshot)
		answers      []snapshotapi.Report
		reason, says string
	}{
		"a corrupt archive": {
			change:  func(*v1alpha1.SandboxSnapshot) {},
			answers: []snapshotapi.Report{{Error: snapshotapi.Errorf(snapshotapi.Damaged, "its hash is wrong")}},
			reason:  v1alpha1.ReasonRestoreFailed, says: "its hash is wrong",
		},
		"the class has changed": {
			change: func(s *v1alpha1.SandboxSnapshot) { s.Spec.FullRoot = true },
			reason: v1alpha1.ReasonSnapshotNotRestorable, says: "fullRoot",
		},
	} {
		w := newRestoreWorld(t)
		test.change(w.snapshot)
		w.claimsSnapshot()
		w.settle()
		w.runs("-0", setuptest.ImageID, 0)
		w.restores(test.answers...)
		assert.Equal(t, v1alpha1.SandboxFailed, w.status().Phase, name)
		assert.Equal(t, test.reason, w.ready().Reason, name)
		assert.Contains(t, w.ready().Message, test.says, name)
	}
}

// resumingWorld has a Sandbox that was suspended with the snapshot, and has a new pod.
func resumingWorld(t *testing.T, snapshotMessage string) restoreWorld {
	w := newRestoreWorld(t)
	w.snapshot.Status.Message = snapshotMessage
	w.settle()
	w.runs("-0", setuptest.ImageID, 0)
	w.settle()
	w.Create(w.snapshot)
	setClaim := func(reason string) {
		setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, func(claim *v1alpha1.SandboxClaim) {
			claim.Status.SnapshotRef = lifecycle.ReferenceTo(w.snapshot)
			lifecycle.SetStatus(claim, lifecycle.Verdict{Phase: v1alpha1.PhasePending, Reason: reason}, *claim.Status.QueuedAt)
		})
		w.settle()
	}
	setMode := func(mode v1alpha1.OperatingMode) {
		setuptest.Update(w.World, w.name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Spec.OperatingMode = mode })
		w.settle()
	}
	setClaim(v1alpha1.ReasonSuspended)
	require.Equal(t, v1alpha1.SandboxReady, w.status().Phase, "the pod that was saved is not restored")
	setMode(v1alpha1.OperatingSuspended)
	w.EndPod(w.name + "-0")
	w.settle()
	require.Equal(t, v1alpha1.SandboxSuspended, w.status().Phase)
	setClaim(v1alpha1.ReasonCreating)
	setMode(v1alpha1.OperatingRunning)
	w.runs("-1", setuptest.ImageID, 0)
	return w
}

func TestResume_RestoresTheSnapshotOfTheSuspension(t *testing.T) {
	w := resumingWorld(t, "")
	assert.Contains(t, w.container("-1").Command, "--await-snapshot")
	order := w.restores(restored)
	assert.EqualValues(t, w.snapshot.UID, order.Key.UID)
	assert.False(t, order.KeepVolumes)
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
	assert.Equal(t, "The sandbox was suspended. All processes from before are gone. The files on its disk were kept.",
		w.status().LastDisruption.Notice())
}

func TestResume_FromADamagedArchive_DoesNotFailTheSandbox(t *testing.T) {
	w := resumingWorld(t, "")
	w.restores(snapshotapi.Report{Error: snapshotapi.Errorf(snapshotapi.Damaged, "it is damaged")})
	assert.Equal(t, v1alpha1.SandboxPending, w.status().Phase)
	assert.Equal(t, v1alpha1.ReasonResumeFailed, w.ready().Reason)
	assert.Contains(t, w.ready().Message, "it is damaged")
}

func TestResume_TheSnapshotHasOmittedPaths_TheNoticeNamesThem(t *testing.T) {
	const omitted = `Any changes to these paths were not saved: "/cache".`
	assert.Contains(t, resumingWorld(t, omitted).status().LastDisruption.Notice(), omitted)
}
