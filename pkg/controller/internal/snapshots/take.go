package snapshots

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/imageid"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

var errPodLost = &lifecycle.TransferFailure{
	Reason: v1alpha1.ReasonOriginLost, Message: "the sandbox's pod ended or was restarted before the snapshot was finished",
}

// storeDownWait is how long a suspension waits for a store that is down, because nobody can use its sandbox meanwhile.
const storeDownWait = 30 * time.Second

// take returns the attempt to take a snapshot. It is repeated only if the store has not started it, or has
// finished it and so answers with the same archive.
func (r *Reconciler) take(snapshot *v1alpha1.SandboxSnapshot) tasks.TransferAttempt {
	began := r.Clock.Now()
	deadline := time.Now().Add(r.Snapshots.Timeout) // the machine's clock, as for the connections
	return func(ctx context.Context, progress func(int64)) (lifecycle.Transfer, error) {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		taken, err := r.order(ctx, snapshot, time.Until(deadline), progress)
		switch {
		case err == nil:
			return taken, nil
		case snapshot.Spec.Suspension && errors.Is(err, snapshotapi.ErrStoreDown) && r.Clock.Since(began) >= storeDownWait:
			return taken, &lifecycle.TransferFailure{Reason: v1alpha1.ReasonStoreUnavailable, Message: err.Error()}
		}
		return taken, r.explain(err, ctx.Err() != nil)
	}
}

func (r *Reconciler) order(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot, timeout time.Duration,
	progress func(int64)) (lifecycle.Transfer, error) {
	store, err := r.SnapshotStore(ctx)
	if err != nil {
		return lifecycle.Transfer{}, err
	}
	find := r.findOrigin
	if snapshot.Spec.CopyOf != nil {
		find = r.findOriginal
	}
	from, err := find(ctx, snapshot)
	if err != nil {
		return lifecycle.Transfer{}, err
	}
	archive, err := store.Take(ctx, snapshotapi.Take{
		Key: setup.ArchiveOf(snapshot), Pod: from.pod, Restarts: from.restarts, Suspension: from.suspension,
		CopyOf: from.original, MaxBytes: r.Snapshots.MaxBytes, TimeoutSeconds: int64(timeout.Seconds()) + 1,
	}, progress)
	taken := lifecycle.Transfer{
		Bytes: archive.Bytes, SHA256: archive.SHA256, ImageID: from.imageID, StartedAt: from.at, Warning: from.warning,
	}
	if archive.Omitted != "" {
		taken.Warning = "Any changes to these paths were not saved: " + archive.Omitted + "."
	}
	return taken, err
}

// source is where an archive comes from: a pod, or another archive.
type source struct {
	pod        snapshotapi.Pod
	restarts   int32
	suspension int64
	original   *snapshotapi.Original
	// warning is the original's message.
	warning string

	imageID string
	// at is the moment whose files it has.
	at time.Time
}

// findOriginal returns the archive that a snapshot copies.
func (r *Reconciler) findOriginal(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) (source, error) {
	ref := *snapshot.Spec.CopyOf
	original, err := r.ReadSnapshot(ctx, snapshot.Namespace, ref)
	if err != nil {
		return source{}, err
	}
	if original == nil {
		return source{}, &lifecycle.TransferFailure{
			Reason:  v1alpha1.ReasonOriginLost,
			Message: "the sandbox ended or was suspended again before the snapshot was finished",
		}
	}
	archive := snapshotapi.Archive{Bytes: original.Status.Bytes, SHA256: original.Status.Hash}
	return source{
		original: &snapshotapi.Original{UID: string(ref.UID), Archive: archive}, imageID: ref.ImageID, at: ref.TakenAt.Time,
		warning: original.Status.Message,
	}, nil
}

// findOrigin returns the pod that a snapshot is taken from. It reads live, because the pod's address must not be stale.
func (r *Reconciler) findOrigin(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) (source, error) {
	named := func(name string) client.ObjectKey { return client.ObjectKey{Namespace: snapshot.Namespace, Name: name} }
	claim := &v1alpha1.SandboxClaim{}
	if err := r.Own.Live.Get(ctx, named(snapshot.Spec.Origin.ClaimName), claim); client.IgnoreNotFound(err) != nil {
		return source{}, err
	}
	if loss := snapshotrules.OriginLoss(snapshot, claim); loss != "" {
		return source{}, &lifecycle.TransferFailure{Reason: v1alpha1.ReasonOriginLost, Message: loss}
	}
	s, pod := &v1alpha1.Sandbox{}, &corev1.Pod{}
	err := r.Own.Live.Get(ctx, named(claim.Status.SandboxName), s)
	if err == nil {
		err = r.Host.Live.Get(ctx, named(s.Status.PodName), pod)
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return source{}, err
	}
	target, image, runs := r.ToolServerOf(s, pod)
	if !runs || !s.IsFor(claim) || podstate.DisruptionPending(claim, s, pod) {
		return source{}, errPodLost
	}
	from := source{pod: target, restarts: podstate.Restarts(pod), imageID: image.ID, at: r.Clock.Now()}
	if ref := claim.Snapshot(); ref != nil { // the same image, and perhaps a better name for it
		from.imageID = ref.ImageID
	}
	from.imageID = r.preferOwnDigest(ctx, pod.Spec.NodeName, s.Spec.Class.Image, from.imageID)
	if snapshot.Spec.Suspension {
		from.suspension = lifecycle.SuspensionNumber(claim)
	}
	return from, nil
}

// preferOwnDigest returns an ID by which other nodes can pull the image, if this node's status has one. That status is
// late and incomplete, so a restore must do without.
func (r *Reconciler) preferOwnDigest(ctx context.Context, node, image, id string) string {
	if imageid.IsOwn(image, id) {
		return id
	}
	if found := r.ReadNode(ctx, node); found != nil {
		return imageid.PreferOwn(image, id, found.Status.Images)
	}
	return id
}

// explain turns an error into the failure of the snapshot, unless the order may be given again.
func (r *Reconciler) explain(err error, overdue bool) error {
	fail := func(reason, format string, args ...any) error {
		return &lifecycle.TransferFailure{Reason: reason, Message: fmt.Sprintf(format, args...)}
	}
	cause := snapshotapi.CauseOf(err)
	switch {
	case overdue && (cause == "" || cause == snapshotapi.Busy):
		return fail(v1alpha1.ReasonStoreUnavailable, "the snapshot store was busy or did not respond for %s: "+
			"ask an administrator to run kubectl sandbox doctor", r.Snapshots.Timeout)
	case overdue, cause == snapshotapi.TimedOut:
		return fail(v1alpha1.ReasonTimedOut, "the snapshot was not finished within %s (the server's --snapshot-timeout): "+
			"remove files that it does not need, or give the sandbox more CPU", r.Snapshots.Timeout)
	case errors.Is(err, snapshotapi.ErrNoStore), cause == snapshotapi.StoreFailed:
		return fail(v1alpha1.ReasonStoreUnavailable, "%v", err)
	case cause == snapshotapi.Restarted:
		return errPodLost
	case cause == snapshotapi.TooLarge:
		return fail(v1alpha1.ReasonTooLarge, "the compressed changes of the sandbox exceed %s (the server's "+
			"--snapshot-max-size): remove files that it does not need, or put them into an image",
			units.FormatSize(r.Snapshots.MaxBytes))
	case cause == snapshotapi.Full:
		return fail(v1alpha1.ReasonStoreFull, "the snapshot store is full: delete snapshots, or ask an "+
			"administrator to enlarge its volume")
	case cause == snapshotapi.RefusedByPod, cause == snapshotapi.Damaged:
		return fail(v1alpha1.ReasonArchiveFailed, "%v", err)
	case cause != "" && cause != snapshotapi.Busy:
		return fail(v1alpha1.ReasonInterrupted, "%v: take the snapshot again", err)
	}
	return err
}
