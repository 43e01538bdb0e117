package builds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/buildrules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const maxMessage = 2 << 10

// advance takes the next step of a build, and writes its status.
func (r *Reconciler) advance(ctx context.Context, before *v1alpha1.SandboxBuild) error {
	if before.Status.Abandoned {
		all, err := r.buildsOf(ctx, before.Namespace)
		if err != nil {
			return err
		}
		if !buildrules.IsFollowed(before, all) {
			return r.Own.Delete(ctx, before, setup.AsRead(before))
		}
	}
	build := before.DeepCopy()
	status := &build.Status
	err := r.next(ctx, build)
	if failure, isFinal := errors.AsType[*lifecycle.TransferFailure](err); isFinal {
		status.Phase = v1alpha1.SnapshotFailed
		report(build, failure.Reason, failure.Message)
	} else if err != nil {
		return err
	}
	if status.Phase.Ended() {
		status.ExpiresAt = &metav1.Time{Time: r.Clock.Now().Add(buildrules.BuildRetention)}
	}
	if equality.Semantic.DeepEqual(before.Status, *status) {
		return nil
	}
	return r.Own.Patch(ctx, build, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
}

// next changes the build's status. It returns a *lifecycle.TransferFailure if the build has failed. What a later step
// relies on is written before that step is taken, and that write queues the build again.
func (r *Reconciler) next(ctx context.Context, build *v1alpha1.SandboxBuild) error {
	switch status := &build.Status; {
	case status.Phase != v1alpha1.SnapshotRunning:
		return r.begin(ctx, build)
	case r.timeLeft(build) <= 0 && !status.StepsDone && r.stepsOf(build) == nil:
		return failure(v1alpha1.ReasonTimedOut, "%s: %s", r.timeoutMessage(), status.Message)
	case status.Follows != "" && status.Key == "":
		return r.follow(ctx, build)
	case status.Key == "":
		return r.identify(ctx, build)
	}
	return r.makeTemplate(ctx, build)
}

func (r *Reconciler) timeLeft(build *v1alpha1.SandboxBuild) time.Duration {
	return r.Snapshots.BuildTimeout - r.Clock.Since(build.Status.StartedAt.Time)
}

func (r *Reconciler) timeoutMessage() string {
	return fmt.Sprintf("the build has not finished within %s (the server's --build-timeout)", r.Snapshots.BuildTimeout)
}

func (r *Reconciler) buildsOf(ctx context.Context, namespace string) ([]*v1alpha1.SandboxBuild, error) {
	var all v1alpha1.SandboxBuildList
	if err := r.Own.List(ctx, &all, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing the builds of namespace %s: %w", namespace, err)
	}
	return setup.Pointers(all.Items), nil
}

// begin starts a build that has no sandbox, or starts it over.
func (r *Reconciler) begin(ctx context.Context, build *v1alpha1.SandboxBuild) error {
	all, err := r.buildsOf(ctx, build.Namespace)
	if err != nil {
		return err
	}
	build.Status = v1alpha1.SandboxBuildStatus{
		Phase: v1alpha1.SnapshotRunning, Log: build.Status.Log, Abandoned: build.Status.Abandoned,
		StartedAt: cmp.Or(build.Status.StartedAt, &metav1.MicroTime{Time: r.Clock.Now()}),
	}
	buildrules.MoveToUnknownImage(build)
	if leader := buildrules.BuildToFollow(build, all); leader != nil {
		build.Status.Follows = leader.Name
		build.Status.SharesResult = leader.Status.Key == "" && len(leader.Status.Stages.ImageKeys) == 0
	}
	return nil
}

// follow waits for the end of an equal build. If that is cancelled, one of its followers takes over.
func (r *Reconciler) follow(ctx context.Context, build *v1alpha1.SandboxBuild) error {
	leader := &v1alpha1.SandboxBuild{}
	err := r.Own.Get(ctx, client.ObjectKey{Namespace: build.Namespace, Name: build.Status.Follows}, leader)
	switch {
	case apierrors.IsNotFound(err) || err == nil && leader.Spec.AgentRuntimeUID != build.Spec.AgentRuntimeUID:
		return r.begin(ctx, build)
	case err != nil:
		return err
	case !leader.Status.Phase.Ended():
		report(build, v1alpha1.ReasonWaitingForBuild, "an equal build is running")
		return nil
	}
	result := leader.Status
	if len(result.Log.Lines) > 0 {
		build.Status.Log = result.Log
	}
	// The leader may have lost its name, or its caller may have ended its sandbox.
	wasDisturbed := result.Reason == v1alpha1.ReasonInterrupted || result.Reason == v1alpha1.ReasonOriginLost
	switch {
	case !build.Status.SharesResult || wasDisturbed:
		return r.begin(ctx, build)
	case result.Phase == v1alpha1.SnapshotFailed:
		build.Status.FailedStep = result.FailedStep
		return failure(result.Reason, "%s", result.Message)
	}
	build.Status.Key = result.Key
	return nil
}

// identify finds the build's key. Only a running container tells which digest the image's tag has.
func (r *Reconciler) identify(ctx context.Context, build *v1alpha1.SandboxBuild) error {
	if buildrules.OnlyRenames(build) {
		snapshots, _, err := r.snapshotsOf(ctx, build)
		current, _ := snapshotrules.SplitSuperseded(snapshots)
		name := build.Spec.Recipe.Snapshot
		if i := slices.IndexFunc(current, func(s *v1alpha1.SandboxSnapshot) bool { return s.IsCalled(name) }); i >= 0 {
			build.Status.Key = buildrules.RenameKey(current[i])
			return nil
		}
		if err != nil {
			return err
		}
	}
	held, err := r.acquire(ctx, build)
	if held == nil {
		return err
	}
	_, imageID, err := r.findPod(ctx, held.sandbox)
	if err == nil {
		buildrules.RecordImageKey(build, buildrules.BuildKey(build.Spec.Recipe, held.claim, held.sandbox, imageID))
	}
	return err
}

// snapshotsOf returns those of the build's runtime, which must not be changed, and how many count in its namespace.
func (r *Reconciler) snapshotsOf(ctx context.Context,
	build *v1alpha1.SandboxBuild) (own []*v1alpha1.SandboxSnapshot, count int, _ error) {
	var all v1alpha1.SandboxSnapshotList
	if err := r.Own.List(ctx, &all, client.InNamespace(build.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, 0, fmt.Errorf("listing the snapshots of namespace %s: %w", build.Namespace, err)
	}
	for _, snapshot := range setup.Pointers(all.Items) {
		if !snapshot.Spec.Suspension {
			count++
		}
		if snapshot.Spec.AgentRuntimeUID == build.Spec.AgentRuntimeUID {
			own = append(own, snapshot)
		}
	}
	return own, count, nil
}

// makeTemplate gets each name a snapshot: an existing one, a copy, or that of the sandbox after the steps.
func (r *Reconciler) makeTemplate(ctx context.Context, build *v1alpha1.SandboxBuild) error {
	snapshots, count, err := r.snapshotsOf(ctx, build)
	if err != nil {
		return err
	}
	builds, err := r.buildsOf(ctx, build.Namespace)
	if err != nil {
		return err
	}
	status := &build.Status
	plan := buildrules.TemplateFacts{Build: build, Snapshots: snapshots, Builds: builds, Now: r.Clock.Now()}.Plan()
	var content v1alpha1.SandboxSnapshotSpec
	switch {
	case plan.Failure != nil:
		return plan.Failure
	case plan.SnapshotID != "":
		status.Phase = v1alpha1.SnapshotReady
		status.SnapshotID = plan.SnapshotID
		report(build, v1alpha1.ReasonCached, "an equal build has already made the template")
		if status.StepsDone {
			report(build, v1alpha1.ReasonBuilt, "the template is ready")
		}
		return nil
	case plan.Awaited != nil:
		if status.ClaimUID != "" {
			_, _ = r.acquire(ctx, build) // If the sandbox is lost, so is its snapshot.
		}
		report(build, v1alpha1.ReasonArchiving, "its snapshot is being taken")
		return nil
	case count >= r.Snapshots.NamespaceCount:
		return failure(string(v1alpha1.StatusReasonMaxSnapshots), "a namespace may have %d snapshots (the server's "+
			"--snapshot-namespace-count): delete some", r.Snapshots.NamespaceCount)
	case plan.Original != nil:
		content = *plan.Original.Spec.DeepCopy()
		content.CopyOf = lifecycle.ReferenceTo(plan.Original)
	case status.ClaimUID == "": // the result that it was going to share has gone
		return r.begin(ctx, build)
	default:
		held, err := r.acquire(ctx, build)
		if held == nil {
			return err
		}
		if !status.StepsDone {
			return r.runSteps(build, held, snapshots)
		}
		content = lifecycle.NewSnapshot(held.claim, held.sandbox, v1alpha1.SnapshotTakeSpec{}, r.Clock.Now()).Spec
		if stage, isLast := buildrules.CurrentStage(build); !isLast {
			id, archive := buildrules.StageArchive(build, stage.Number, snapshots)
			if archive != nil {
				return awaitStageArchive(build, archive)
			}
			archive = buildrules.NewStageArchive(build, id, content, r.Snapshots.SnapshotLimits)
			return client.IgnoreAlreadyExists(r.Own.Create(ctx, archive))
		}
	}
	return client.IgnoreAlreadyExists(r.Own.Create(ctx, buildrules.NewTemplate(build, plan, content)))
}

// awaitStageArchive moves a build to its next stage once the archive of the current one is stored.
func awaitStageArchive(build *v1alpha1.SandboxBuild, archive *v1alpha1.SandboxSnapshot) error {
	switch {
	case archive.Status.Phase == v1alpha1.SnapshotFailed:
		return failure(archive.Status.Reason, "the files of a stage were not stored: %s", archive.Status.Message)
	case archive.DeletionTimestamp != nil:
		return failure(v1alpha1.ReasonInterrupted, "the files of a stage were deleted: build again")
	case archive.Status.Phase == v1alpha1.SnapshotReady:
		buildrules.MoveToStage(&build.Status, build.Status.Stages.Index+1)
	default:
		report(build, v1alpha1.ReasonArchiving, "the files of a stage are being stored")
	}
	return nil
}

func report(build *v1alpha1.SandboxBuild, reason, message string) {
	build.Status.Reason = reason
	build.Status.Message = lifecycle.Clip(message, maxMessage)
}

func failure(reason, format string, args ...any) error {
	return &lifecycle.TransferFailure{Reason: reason, Message: fmt.Sprintf(format, args...)}
}
