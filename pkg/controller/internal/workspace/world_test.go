package workspace

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/component-base/metrics"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace"
)

const (
	createPod    = "create Pod"
	deletePod    = "delete Pod"
	writeVersion = "patch ProjectVersion"
	promotePod   = "sandbox-workspace-promote"
	removePod    = "sandbox-workspace-remove"
	checkPod     = "sandbox-workspace-check"
	project      = setuptest.Project
)

// tree has the content of each file of a directory.
type tree = map[string]string

// The project before and after an agent's work.
var (
	original = tree{"main.go": "old", "obsolete": "x"}
	edited   = tree{"main.go": "newer", "added": "y"}
)

// world is the controller, and a node that runs its pods on a folder.
type world struct {
	*setuptest.World
	r      *Reconciler
	volume string
	logs   map[types.UID][]byte
	// node takes a pod that has not ended one step further.
	node func(*corev1.Pod)
	// ran has the command of each pod that has run.
	ran    []string
	events string
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{World: setuptest.New(t, setuptest.Workspace(), setuptest.Volume()), volume: t.TempDir(), logs: map[types.UID][]byte{}}
	w.Workspaces = setup.Workspaces{
		CheckInterval: 4 * time.Minute, VersionsKept: 2, MaxPods: 3, Limits: task.Limits{Files: 100, Bytes: 1 << 20, Changes: 100},
	}
	require.NoError(t, addIndex(t.Context(), w.Clusters))
	w.node = w.healthy
	w.newLeader()
	w.write(project, original)
	return w
}

// editedWorld has the claim a, whose agent has edited its copy of the project.
func editedWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.Create(setuptest.Claim("a"))
	w.sandbox("a", v1alpha1.MountRoleScratch, "")
	require.NoError(t, os.Remove(w.path("sandboxes/a/obsolete")))
	w.write("sandboxes/a", edited)
	return w
}

func (w *world) newLeader() {
	w.r = &Reconciler{Clusters: w.Clusters, unconfirmed: expiring.NewExpiring(), log: func(_ context.Context, pod *corev1.Pod) ([]byte, error) {
		return w.logs[pod.UID], w.Fails["read log"]
	}}
}

// sandbox creates a Sandbox that has been Ready, and runs its init container.
func (w *world) sandbox(name, role, path string) {
	w.Helper()
	s := setuptest.Sandbox(setuptest.Claim(name))
	s.Name, s.Status.ReadyAt = name, &metav1.MicroTime{Time: w.Now.Now()}
	setuptest.Mount(s, role, path)
	w.Create(s)
	answer, _ := w.execute(sandboxpod.Pod(s, name).Spec.InitContainers[0])
	require.Empty(w, answer.Message)
}

func (w *world) execute(container corev1.Container) (task.Answer, task.Details) {
	w.Helper()
	require.Equal(w, "--volume="+container.VolumeMounts[0].MountPath, container.Args[1])
	expanded := strings.ReplaceAll(container.Args[2], "$$", "$") // as the kubelet does
	return workspace.Run(w.Context(), container.Args[0], w.volume, []byte(strings.TrimPrefix(expanded, "--task=")), nil)
}

// healthy is a node that starts a pod in one step, and runs it to its end in the next.
func (w *world) healthy(pod *corev1.Pod) {
	if pod.Status.Phase != corev1.PodRunning {
		pod.Status = corev1.PodStatus{Phase: corev1.PodRunning}
		return
	}
	answer, details := w.execute(pod.Spec.Containers[0])
	w.ran, w.logs[pod.UID] = append(w.ran, pod.Spec.Containers[0].Name), w.encode(details)
	w.answering(answer)(pod)
}

func (w *world) encode(value any) []byte {
	text, err := json.Marshal(value)
	require.NoError(w, err)
	return text
}

// answering is a node whose pods do nothing, and give this answer.
func (w *world) answering(answer task.Answer) func(*corev1.Pod) {
	return func(pod *corev1.Pod) { exit(pod, corev1.ContainerStateTerminated{Message: string(w.encode(answer))}) }
}

func killing(pod *corev1.Pod) {
	exit(pod, corev1.ContainerStateTerminated{ExitCode: 137, Reason: "OOMKilled"})
}

func stalling(*corev1.Pod) {}

func unschedulable(pod *corev1.Pod) {
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "untolerated taint"}}
}

func exit(pod *corev1.Pod, how corev1.ContainerStateTerminated) {
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: pod.Spec.Containers[0].Name, State: corev1.ContainerState{Terminated: &how}}}
}

// look reconciles the namespace once. It returns the writes, and the delay of the requeue.
func (w *world) look() ([]string, time.Duration, error) {
	w.Helper()
	did, result, err := w.Reconcile(w.r, setuptest.Namespace)
	w.events += strings.Join(w.Recorded(), "\n")
	return slices.DeleteFunc(did, func(call string) bool { return strings.HasPrefix(call, "read ") }), result.RequeueAfter, err
}

// step lets the controller act, and then the node. If neither did, the clock moves to the requeue. It returns false if there is none.
func (w *world) step() bool {
	w.Helper()
	did, after, err := w.look()
	if err != nil {
		require.ErrorIs(w, err, assert.AnError)
	}
	changed := len(did) > 0 || err != nil
	for _, name := range []string{promotePod, removePod, checkPod} {
		changed = w.advance(name) || changed
	}
	if !changed {
		w.Now.Step(after)
	}
	return changed || after > 0
}

func (w *world) advance(name string) bool {
	pod := w.pod(name)
	switch {
	case pod == nil:
		return false
	case pod.DeletionTimestamp != nil:
		w.EndPod(name)
		return true
	case len(pod.Status.ContainerStatuses) > 0:
		return false
	}
	before := pod.Status.String()
	if w.node(pod); pod.Status.String() == before {
		return false
	}
	setuptest.Update(w.World, name, &corev1.Pod{}, func(stored *corev1.Pod) { stored.Status = pod.Status })
	return true
}

// until takes steps. It fails if the controller would not be woken again, or does not get there.
func (w *world) until(reached func() bool) {
	w.Helper()
	for steps := 0; !reached(); steps++ {
		require.True(w, w.step(), "nothing wakes the controller; Events: %s", w.events)
		require.Less(w, steps, 200, "Events: %s", w.events)
	}
}

// runFor takes steps for this long, or until the controller has nothing to wait for.
func (w *world) runFor(d time.Duration) {
	w.Helper()
	for end, steps := w.Now.Now().Add(d), 0; w.Now.Now().Before(end) && w.step(); steps++ {
		require.Less(w, steps, 200, "the controller does not pause")
	}
}

func (w *world) pod(name string) *corev1.Pod {
	if pod := (&corev1.Pod{}); w.Read(name, pod) {
		return pod
	}
	return nil
}

type option = func(*v1alpha1.ProjectVersionSpec)

func preview(spec *v1alpha1.ProjectVersionSpec) { spec.Preview = true }

func beforeEnd(spec *v1alpha1.ProjectVersionSpec) {
	spec.Cause, spec.Due = v1alpha1.CauseIdle, &metav1.MicroTime{Time: setuptest.Began}
}

func (w *world) following(name string, cause v1alpha1.PromotionCause) option {
	return func(spec *v1alpha1.ProjectVersionSpec) {
		spec.Cause, spec.Of = cause, &v1alpha1.VersionReference{Name: name, UID: w.version(name).UID}
		if cause == v1alpha1.CauseUndo {
			spec.Directory, spec.ClaimRef = "", nil
		}
	}
}

// sync asks for the work of claim a to be promoted, and gives the version's name.
func (w *world) sync(options ...option) string {
	w.Helper()
	spec := v1alpha1.ProjectVersionSpec{
		Project: project, Cause: v1alpha1.CauseAsked, Volume: v1alpha1.WorkspaceVolume{Content: setuptest.Content},
		Directory: "sandboxes/a", ClaimRef: setuptest.Sandbox(setuptest.Claim("a")).Spec.ClaimRef,
	}
	for _, apply := range options {
		apply(&spec)
	}
	w.Now.Step(time.Second)
	version := workspacerules.NextVersion(setuptest.Namespace, spec, w.Versions(), w.Now.Now())
	w.Create(version)
	return version.Name
}

func (w *world) version(name string) *v1alpha1.ProjectVersion {
	w.Helper()
	version := &v1alpha1.ProjectVersion{}
	require.True(w, w.Read(name, version))
	return version
}

// ends takes steps until a version has ended, which must be for this reason.
func (w *world) ends(name, reason string) v1alpha1.ProjectVersionStatus {
	w.Helper()
	w.until(func() bool { return w.version(name).Status.Phase.Ended() })
	status := w.version(name).Status
	require.Equal(w, reason, status.Reason, status.Message)
	return status
}

func (w *world) goes(name string, object client.Object) {
	w.Helper()
	w.until(func() bool { return !w.Read(name, object) })
}

func (w *world) claim() v1alpha1.SandboxClaimStatus {
	w.Helper()
	claim := &v1alpha1.SandboxClaim{}
	require.True(w, w.Read("a", claim))
	return claim.Status
}

func (w *world) gauge(desc *metrics.Desc, labels ...string) (found int) {
	w.r.collect(func(of *metrics.Desc, value float64, with ...string) {
		if of == desc && slices.Equal(with, labels) {
			found = int(value)
		}
	})
	return found
}

func (w *world) path(of string) string { return filepath.Join(w.volume, setuptest.Content, of) }

func (w *world) write(directory string, content tree) {
	w.Helper()
	require.NoError(w, os.MkdirAll(w.path(directory), 0o755))
	for name, text := range content {
		require.NoError(w, os.WriteFile(w.path(directory+"/"+name), []byte(text), 0o644))
	}
}

func (w *world) tree(directory string) tree {
	w.Helper()
	entries, err := os.ReadDir(w.path(directory))
	require.NoError(w, err)
	out := tree{}
	for _, entry := range entries {
		text, err := os.ReadFile(w.path(directory + "/" + entry.Name()))
		require.NoError(w, err)
		out[entry.Name()] = string(text)
	}
	return out
}
