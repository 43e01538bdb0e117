package builds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/buildrules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/portproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

// baseSandbox is used if the recipe names none, and the ToolRegistry has several.
const baseSandbox = "base"

// errStepsRunning has package transfers ask again, after a pause that bounds how often a hostile pod is asked.
var errStepsRunning = errors.New("its steps are running")

// held is the Bound claim of a build.
type held struct {
	claim   *v1alpha1.SandboxClaim
	sandbox *v1alpha1.Sandbox
}

// acquire returns nil while the build waits for its sandbox. A stage gets only one claim, and one container of it.
func (r *Reconciler) acquire(ctx context.Context, build *v1alpha1.SandboxBuild) (*held, error) {
	recipe := build.Spec.Recipe
	settings, err := r.settingsOf(ctx, build)
	if err != nil {
		return nil, err
	}
	answer, err := r.callAcquire(ctx, build, settings, cmp.Or(recipe.Sandbox, v1alpha1.OnlySandbox))
	if v1alpha1.IsUnknownSandbox(err) && recipe.Sandbox == "" {
		if other, otherErr := r.callAcquire(ctx, build, settings, baseSandbox); !v1alpha1.IsUnknownSandbox(otherErr) {
			answer, err = other, otherErr
		}
	}
	switch {
	case v1alpha1.IsSandboxEnded(err):
		return nil, failure(v1alpha1.ReasonOriginLost, "its sandbox was ended before the build was finished: build again")
	case err != nil && (sandboxclient.IsTransient(err) || apierrors.ReasonForError(err) == metav1.StatusReasonConflict):
		report(build, v1alpha1.ReasonWaitingForSandbox, err.Error())
		return nil, nil
	case err != nil:
		return nil, failure(string(apierrors.ReasonForError(err)), "%v", err)
	case answer.LastDisruption != nil:
		return nil, failure(v1alpha1.ReasonOriginLost, "its sandbox lost its files, so build again. %s",
			answer.LastDisruption.Message)
	}
	build.Status.ClaimName = answer.ClaimName
	build.Status.ClaimUID = answer.ClaimUID
	if answer.Phase != v1alpha1.PhaseBound {
		report(build, v1alpha1.ReasonWaitingForSandbox, "its sandbox is not ready: "+cmp.Or(answer.Message, "it is starting"))
		return nil, nil
	}
	return r.read(ctx, build)
}

// settingsOf returns the settings for the sandbox of a build's current stage.
func (r *Reconciler) settingsOf(ctx context.Context, build *v1alpha1.SandboxBuild) (v1alpha1.SandboxSettings, error) {
	settings := build.Spec.Settings
	stage, _ := buildrules.CurrentStage(build)
	settings.Image = stage.Image
	if stage.Number == 1 {
		settings.Snapshot = build.Spec.Recipe.Snapshot
	}
	if stage.Parent == nil {
		return settings, nil
	}
	snapshots, _, err := r.snapshotsOf(ctx, build)
	settings.Snapshot, _ = buildrules.StageArchive(build, stage.Parent.Number, snapshots)
	return settings, err
}

func (r *Reconciler) callAcquire(ctx context.Context, build *v1alpha1.SandboxBuild, settings v1alpha1.SandboxSettings,
	sandbox string) (v1alpha1.SandboxAcquireStatus, error) {
	request := &v1alpha1.SandboxAcquire{Spec: v1alpha1.SandboxAcquireSpec{
		AgentRuntime: build.RuntimeName(), SessionID: buildrules.StageSession(build), Handle: sandbox + "/default",
		Settings: &settings, WaitSeconds: new(int32(0)), KeepWaiting: true,
		MustExist: build.Status.ClaimUID != "", UID: build.Status.ClaimUID,
	}}
	answer, err := r.API.SandboxClaims(build.Namespace).Acquire(ctx, v1alpha1.AnyClaim, request, metav1.CreateOptions{})
	if err != nil {
		return v1alpha1.SandboxAcquireStatus{}, err
	}
	return answer.Status, nil
}

// read returns nil until the cache has the Bound claim, whose arrival queues the build.
func (r *Reconciler) read(ctx context.Context, build *v1alpha1.SandboxBuild) (*held, error) {
	h := &held{claim: &v1alpha1.SandboxClaim{}, sandbox: &v1alpha1.Sandbox{}}
	err := r.Own.Get(ctx, client.ObjectKey{Namespace: build.Namespace, Name: build.Status.ClaimName}, h.claim)
	if err != nil || h.claim.UID != build.Status.ClaimUID || h.claim.Status.Phase != v1alpha1.PhaseBound {
		return nil, client.IgnoreNotFound(err)
	}
	key := client.ObjectKey{Namespace: build.Namespace, Name: h.claim.Status.SandboxName}
	if err := r.Own.Live.Get(ctx, key, h.sandbox); err != nil || !h.sandbox.IsFor(h.claim) {
		return nil, err
	}
	if why := lifecycle.SnapshotRefusal(&h.sandbox.Spec); why != "" {
		return nil, failure(string(v1alpha1.StatusReasonSnapshotsUnavailable), "%s", why)
	}
	return h, nil
}

// findPod reads live, because the pod's address must not be stale, and the cache drops its image.
func (r *Reconciler) findPod(ctx context.Context, s *v1alpha1.Sandbox) (_ snapshotapi.Pod, imageID string, _ error) {
	pod := &corev1.Pod{}
	if err := r.Host.Live.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: s.Status.PodName}, pod); err != nil {
		return snapshotapi.Pod{}, "", err
	}
	target, image, runs := r.ToolServerOf(s, pod)
	if !runs {
		return target, "", fmt.Errorf("the container of sandbox %s is not running", s.Name)
	}
	return target, image.ID, nil
}

func (r *Reconciler) stepsOf(build *v1alpha1.SandboxBuild) *tasks.State[snapshotapi.BuildState] {
	return r.steps.Get(client.ObjectKeyFromObject(build), build.Status.ClaimUID)
}

// runSteps starts the steps, or reports how they go.
func (r *Reconciler) runSteps(build *v1alpha1.SandboxBuild, h *held, snapshots []*v1alpha1.SandboxSnapshot) error {
	task := r.stepsOf(build)
	switch {
	case task == nil:
		run := &stepsRun{Reconciler: r, build: build.DeepCopy(), sandbox: h.sandbox}
		run.uploads = uploadsOf(build, snapshots)
		r.steps.Run(client.ObjectKeyFromObject(build), build.Status.ClaimUID, run.attempt)
		report(build, v1alpha1.ReasonBuilding, errStepsRunning.Error())
	case task.Failure != nil:
		return task.Failure
	case !task.Done:
		report(build, v1alpha1.ReasonBuilding, cmp.Or(task.Waiting, errStepsRunning.Error()))
	default:
		state := task.Result
		buildrules.AppendLog(&build.Status, state.Log)
		build.Status.FailedStep = state.FailedStep
		if !state.Ended {
			return failure(v1alpha1.ReasonTimedOut, "%s: put slow steps into an image", r.timeoutMessage())
		}
		build.Status.StepsDone = state.Failure == ""
		if state.Failure != "" && !buildrules.RetryWithout(build, state.Conflict) {
			return failure(v1alpha1.ReasonStepFailed, "%s", state.Failure)
		}
	}
	return nil
}

// stepsRun follows the steps of one build.
type stepsRun struct {
	*Reconciler
	build   *v1alpha1.SandboxBuild
	sandbox *v1alpha1.Sandbox
	// uploads are those that the pod still lacks.
	uploads []upload
	last    snapshotapi.BuildState
}

type upload struct {
	hash     string
	snapshot *v1alpha1.SandboxSnapshot // nil if there is none
}

// uploadsOf returns the archives that a build's current stage copies from.
func uploadsOf(build *v1alpha1.SandboxBuild, snapshots []*v1alpha1.SandboxSnapshot) (uploads []upload) {
	stage, _ := buildrules.CurrentStage(build)
	for _, step := range stage.Steps {
		hash := snapshotapi.StageFilesOf(step)
		if hash == "" || slices.ContainsFunc(uploads, func(u upload) bool { return u.hash == hash }) {
			continue
		}
		snapshot := buildrules.FindUpload(snapshots, hash)
		if step.Stage != 0 {
			_, snapshot = buildrules.StageArchive(build, step.Stage, snapshots)
		}
		uploads = append(uploads, upload{hash, snapshot.DeepCopy()})
	}
	return uploads
}

// attempt succeeds when the steps have ended, or the build's time is over.
func (s *stepsRun) attempt(ctx context.Context, _ func(snapshotapi.BuildState)) (snapshotapi.BuildState, error) {
	if s.timeLeft(s.build) <= 0 {
		return s.last, nil
	}
	pod, _, err := s.findPod(ctx, s.sandbox)
	if err != nil {
		return snapshotapi.BuildState{}, err
	}
	state, err := portproxy.AwaitBuild(ctx, pod)
	if err == nil && !state.Started {
		if err = s.start(ctx, pod); err == nil {
			state, err = portproxy.AwaitBuild(ctx, pod)
		}
	}
	if err != nil {
		return snapshotapi.BuildState{}, err
	}
	s.last = state
	if !state.Ended {
		return snapshotapi.BuildState{}, errStepsRunning
	}
	return state, nil
}

func (s *stepsRun) start(ctx context.Context, pod snapshotapi.Pod) error {
	for ; len(s.uploads) > 0; s.uploads = s.uploads[1:] {
		if err := s.send(ctx, pod, s.uploads[0]); err != nil {
			return err
		}
	}
	return portproxy.StartBuild(ctx, pod, buildrules.PodRecipe(s.build))
}

func (s *stepsRun) send(ctx context.Context, pod snapshotapi.Pod, files upload) error {
	if files.snapshot == nil {
		return failure(v1alpha1.ReasonInterrupted, "the files %s of a COPY were not uploaded, or have expired: build again", files.hash)
	}
	ctx, cancel := context.WithTimeout(ctx, s.Snapshots.Timeout)
	defer cancel()
	store, err := s.SnapshotStore(ctx)
	if err != nil {
		return err
	}
	err = store.Restore(ctx, snapshotapi.Restore{
		Key: setup.ArchiveOf(files.snapshot), Pod: pod, Files: files.hash,
		Archive:        snapshotapi.Archive{Bytes: files.snapshot.Status.Bytes, SHA256: files.snapshot.Status.Hash},
		TimeoutSeconds: int64(s.Snapshots.Timeout / time.Second),
	}, func(int64) {})
	switch snapshotapi.CauseOf(err) {
	case snapshotapi.Damaged: // so that the next build uploads them again
		if err := s.Own.Delete(ctx, files.snapshot); client.IgnoreNotFound(err) != nil {
			return err
		}
		return failure(v1alpha1.ReasonInterrupted, "the files of a COPY are damaged (%v): build again", err)
	case snapshotapi.RefusedByPod, snapshotapi.TimedOut:
		return failure(v1alpha1.ReasonInterrupted, "the files of a COPY have not reached its sandbox: %v", err)
	default:
		return err
	}
}
