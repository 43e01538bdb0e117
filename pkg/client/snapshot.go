package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// snapshotInterval is how often WithSnapshotProgress is called, and the least time between two calls to the server.
const snapshotInterval = time.Second

// SnapshotOption changes one call of Snapshot or Fork.
type SnapshotOption func(*snapshotOptions)

type snapshotOptions struct {
	progress func(v1alpha1.SnapshotInfo)
	acquire  []AcquireOption
}

func newSnapshotOptions(opts []SnapshotOption) snapshotOptions {
	var options snapshotOptions
	for _, opt := range opts {
		opt(&options)
	}
	return options
}

// WithSnapshotProgress calls progress every second while the snapshot is being taken. Bytes is how much has been stored.
func WithSnapshotProgress(progress func(v1alpha1.SnapshotInfo)) SnapshotOption {
	return func(o *snapshotOptions) { o.progress = progress }
}

// Snapshot takes a snapshot of the sandbox's files, and returns when it is Ready. To start a sandbox from it, acquire
// one with Settings.Snapshot. Of spec, set only Name, Keep and TTLSeconds. It returns
//   - a SnapshotError if the snapshot has Failed
//   - an error that wraps ctx's, or context.DeadlineExceeded after the client's Deadline; the unfinished snapshot is
//     then deleted
//   - the server's own error if the server refuses
func (s *Sandbox) Snapshot(ctx context.Context, spec v1alpha1.SnapshotTakeSpec,
	opts ...SnapshotOption) (*v1alpha1.SnapshotInfo, error) {
	spec.UID = s.UID
	spec.RequestID = rand.Text()
	take := &snapshotTake{sandbox: s, spec: spec}
	err := take.follow(ctx, newSnapshotOptions(opts).progress)
	if err != nil && take.mayHaveBegun {
		err = take.abandon(ctx, err)
	}
	if err != nil {
		return nil, err
	}
	if take.last.Phase == v1alpha1.SnapshotFailed {
		return nil, &SnapshotError{ID: take.last.ID, Reason: take.last.Reason, Message: take.last.Message}
	}
	return &take.last, nil
}

// snapshotTake is one call of Snapshot.
type snapshotTake struct {
	sandbox *Sandbox
	spec    v1alpha1.SnapshotTakeSpec

	last         v1alpha1.SnapshotInfo
	mayHaveBegun bool
}

// follow calls until the snapshot has ended.
func (t *snapshotTake) follow(ctx context.Context, progress func(v1alpha1.SnapshotInfo)) error {
	c := t.sandbox.client
	deadline := c.Clock.Now().Add(c.timeout(ctx))
	longest := v1alpha1.MaxWaitSeconds * time.Second
	if progress != nil {
		longest = snapshotInterval
	}
	for ctx.Err() == nil && c.Clock.Now().Before(deadline) {
		sent := c.Clock.Now()
		err := c.retry(ctx, deadline, func(ctx context.Context) error {
			return t.send(ctx, min(longest, deadline.Sub(c.Clock.Now())))
		})
		if err != nil || t.last.Phase.Ended() {
			return err
		}
		if progress != nil {
			progress(t.last)
		}
		_ = c.wait(ctx, snapshotInterval-c.Clock.Since(sent)) // the loop's condition checks ctx
	}
	err := cmp.Or(ctx.Err(), context.DeadlineExceeded)
	if t.last.ID == "" {
		return err
	}
	return fmt.Errorf("stopped waiting for a snapshot that is %s (%s: %s): %w",
		t.last.Phase, t.last.Reason, t.last.Message, err)
}

func (t *snapshotTake) send(ctx context.Context, wait time.Duration) error {
	c := t.sandbox.client
	body := &v1alpha1.SnapshotTake{Spec: t.spec}
	body.Spec.WaitSeconds, _ = c.limitCall(max(wait, 0))
	answer, err := c.claims.Snapshot(ctx, t.sandbox.Name, body, metav1.CreateOptions{})
	t.mayHaveBegun = t.mayHaveBegun || err == nil || !hadNoEffect(err)
	if err == nil {
		t.last = ptr.Deref(answer.Status, t.last)
	}
	return err
}

// abandon deletes the unfinished snapshot, and returns cause. It first asks once more, because the ID may not be known
// yet. If the snapshot has ended meanwhile it returns nil: a Ready one has already replaced the earlier one of its name.
func (t *snapshotTake) abandon(ctx context.Context, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	unknown := t.send(ctx, 0) != nil
	if t.last.Phase.Ended() {
		return nil
	}
	if t.last.ID == "" || unknown && t.spec.Name != "" { // it may be Ready by now
		return cause
	}
	if _, err := t.sandbox.client.DeleteSnapshot(ctx, t.sandbox.runtime, t.last.ID); err != nil {
		return errors.Join(cause, fmt.Errorf("deleting the unfinished snapshot %s: %w", t.last.ID, err))
	}
	return cause
}

// ListSnapshots returns the Ready snapshots that match, from all pages, the newest first. It retries transient errors
// until the client's deadline.
func (c *Client) ListSnapshots(ctx context.Context, spec v1alpha1.SnapshotSearchSpec) ([]v1alpha1.SnapshotInfo, error) {
	var all []v1alpha1.SnapshotInfo
	deadline := c.Clock.Now().Add(c.timeout(ctx))
	for {
		body := &v1alpha1.SnapshotSearch{Spec: spec}
		var page *v1alpha1.SnapshotSearch
		err := c.retry(ctx, deadline, func(ctx context.Context) (err error) {
			page, err = c.snapshots.SandboxSnapshots(c.namespace).Search(ctx, v1alpha1.AnyClaim, body, metav1.CreateOptions{})
			return err
		})
		if err != nil {
			return nil, err
		}
		all = append(all, page.Status.Items...)
		spec.Continue = page.Status.Continue
		if spec.Continue == "" {
			return all, nil
		}
	}
}

// DeleteSnapshot deletes the runtime's snapshot with this name or ID, and reports whether it existed. Sandboxes that
// started from it keep working. It retries transient errors, so it returns false if the first answer was lost.
func (c *Client) DeleteSnapshot(ctx context.Context, agentRuntime, snapshot string) (bool, error) {
	body := &v1alpha1.SnapshotRemove{Spec: v1alpha1.SnapshotRemoveSpec{AgentRuntime: agentRuntime, Snapshot: snapshot}}
	var answer *v1alpha1.SnapshotRemove
	err := c.retry(ctx, c.Clock.Now().Add(c.timeout(ctx)), func(ctx context.Context) (err error) {
		answer, err = c.snapshots.SandboxSnapshots(c.namespace).Remove(ctx, v1alpha1.AnyClaim, body, metav1.CreateOptions{})
		return err
	})
	return err == nil && answer.Status.Deleted, err
}
