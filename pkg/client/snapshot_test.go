package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/fake"
)

// snapshotServer has one sandbox, of which it takes the snapshot snap-1. Like the real server, it looks a snapshot up
// only when it creates a claim. The fake clientset serializes its calls.
type snapshotServer struct {
	client *Client
	source *Sandbox
	// take answers the nth request for the snapshot, counted from 1.
	take func(n int) (v1alpha1.SnapshotPhase, error)
	// capacity is how many claims it creates before it refuses.
	capacity int

	takes   []v1alpha1.SnapshotTakeSpec
	claims  map[string]v1alpha1.SandboxAcquireSpec // by session
	removed []string
}

func refusedWith(code int32, reason metav1.StatusReason) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{Code: code, Reason: reason, Message: string(reason)}}
}

func newSnapshotServer() *snapshotServer {
	s := &snapshotServer{capacity: MaxForks, claims: map[string]v1alpha1.SandboxAcquireSpec{}}
	s.take = func(int) (v1alpha1.SnapshotPhase, error) { return v1alpha1.SnapshotReady, nil }
	set := fake.NewSimpleClientset()
	set.PrependReactor("create", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		body := action.(clienttesting.CreateAction).GetObject().DeepCopyObject()
		return true, body, s.answer(body)
	})
	s.client = New(set.SandboxV1alpha1(), "ns")
	s.client.Clock = newJumping()
	s.client.DialTimeout = 0
	s.source = s.client.Found("r", &v1alpha1.SandboxInfo{ClaimName: "a", ClaimUID: "u", SessionID: "s"})
	return s
}

func (s *snapshotServer) answer(body runtime.Object) (err error) {
	switch body := body.(type) {
	case *v1alpha1.SnapshotTake:
		s.takes = append(s.takes, body.Spec)
		body.Status = &v1alpha1.SnapshotInfo{ID: "snap-1", Reason: "Why", Message: "words", Bytes: int64(len(s.takes))}
		body.Status.Origin.Handle = "shell/first"
		body.Status.Phase, err = s.take(len(s.takes))
	case *v1alpha1.SnapshotRemove:
		body.Status.Deleted = len(s.removed) == 0
		s.removed = append(s.removed, body.Spec.AgentRuntime+"/"+body.Spec.Snapshot)
	case *v1alpha1.SnapshotSearch:
		body.Status.Items = []v1alpha1.SnapshotInfo{{ID: "snap-" + body.Spec.Continue}}
		body.Status.Continue = map[string]string{"": "b", "b": "c"}[body.Spec.Continue]
	case *v1alpha1.SandboxRelease:
		if body.Spec.Now {
			delete(s.claims, body.Spec.SessionID)
		}
	case *v1alpha1.SandboxAcquire:
		return s.acquire(body)
	}
	return err
}

func (s *snapshotServer) acquire(body *v1alpha1.SandboxAcquire) error {
	session := body.Spec.SessionID
	switch _, exists := s.claims[session]; {
	case exists:
	case body.Spec.MustExist:
		return refusedWith(http.StatusGone, v1alpha1.StatusReasonSandboxEnded)
	case len(s.removed) > 0:
		return refusedWith(http.StatusNotFound, v1alpha1.StatusReasonSnapshotNotFound)
	case len(s.claims) == s.capacity:
		return refusedWith(http.StatusConflict, v1alpha1.StatusReasonSandboxFailed)
	default:
		s.claims[session] = body.Spec
	}
	body.Status = v1alpha1.SandboxAcquireStatus{
		ClaimName: session, Phase: v1alpha1.PhaseBound, Settings: s.claims[session].Settings.ToConfirm(),
	}
	return nil
}

func TestSnapshot_RepeatsOneRequestUntilItIsReady_AndReportsProgress(t *testing.T) {
	s := newSnapshotServer()
	s.take = func(n int) (v1alpha1.SnapshotPhase, error) {
		switch n {
		case 2:
			return "", apierrors.NewServiceUnavailable("restarting")
		case 4:
			return v1alpha1.SnapshotReady, nil
		}
		return v1alpha1.SnapshotRunning, nil
	}
	var progress []int64

	info, err := s.source.Snapshot(t.Context(), v1alpha1.SnapshotTakeSpec{Name: "base", Keep: true},
		WithSnapshotProgress(func(info v1alpha1.SnapshotInfo) { progress = append(progress, info.Bytes) }))

	require.NoError(t, err)
	assert.Equal(t, "snap-1", info.ID)
	assert.Equal(t, []int64{1, 3}, progress)
	require.NotEmpty(t, s.takes[0].RequestID)
	for _, sent := range s.takes {
		assert.Equal(t, v1alpha1.SnapshotTakeSpec{
			UID: "u", RequestID: s.takes[0].RequestID, Name: "base", Keep: true, WaitSeconds: new(int32(1)),
		}, sent)
	}
	assert.Empty(t, s.removed)
}

func TestSnapshot_DoesNotBecomeReady_SaysWhy_AndLeavesNothingUnfinished(t *testing.T) {
	for name, tt := range map[string]struct {
		phase   v1alpha1.SnapshotPhase
		err     error
		want    string
		within  time.Duration
		removed []string
	}{
		"it fails":   {phase: v1alpha1.SnapshotFailed, want: `^snapshot snap-1 failed \(Why\): words$`},
		"no support": {err: refusedWith(422, v1alpha1.StatusReasonSnapshotsUnavailable), want: "^SnapshotsUnavailable$"},
		"no server":  {err: io.EOF, want: "deadline exceeded; the last call failed: EOF", within: DefaultDeadline},
		"too slow": {
			phase: v1alpha1.SnapshotRunning, want: `Running \(Why: words\).*deadline exceeded`, within: DefaultDeadline,
			removed: []string{"r/snap-1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSnapshotServer()
			s.take = func(int) (v1alpha1.SnapshotPhase, error) { return tt.phase, tt.err }
			began := s.client.Clock.Now()

			_, err := s.source.Snapshot(t.Context(), v1alpha1.SnapshotTakeSpec{})

			assert.Regexp(t, tt.want, err)
			assert.LessOrEqual(t, s.client.Clock.Since(began), tt.within)
			assert.Equal(t, tt.removed, s.removed)
		})
	}
}

func TestSnapshot_CancelledBeforeItsIDIsKnown_IsDeletedUnlessItIsReady(t *testing.T) {
	for _, phase := range []v1alpha1.SnapshotPhase{v1alpha1.SnapshotRunning, v1alpha1.SnapshotReady} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s := newSnapshotServer()
		s.take = func(n int) (v1alpha1.SnapshotPhase, error) {
			if n == 1 {
				cancel()
				return "", ctx.Err()
			}
			return phase, nil
		}

		_, err := s.source.Snapshot(ctx, v1alpha1.SnapshotTakeSpec{Name: "base"})

		if phase == v1alpha1.SnapshotReady {
			assert.NoError(t, err)
			assert.Empty(t, s.removed)
		} else {
			assert.ErrorIs(t, err, context.Canceled)
			assert.Equal(t, []string{"r/snap-1"}, s.removed)
		}
	}
}

func TestSnapshot_Cancelled_WhoseStateCannotBeRead_StaysIfItMayHaveTakenAName(t *testing.T) {
	for name, removed := range map[string][]string{"base": nil, "": {"r/snap-1"}} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s := newSnapshotServer()
		s.take = func(n int) (v1alpha1.SnapshotPhase, error) {
			if n > 1 {
				return "", errors.New("no answer")
			}
			cancel()
			return v1alpha1.SnapshotRunning, nil
		}
		_, err := s.source.Snapshot(ctx, v1alpha1.SnapshotTakeSpec{Name: name})
		assert.Error(t, err)
		assert.Equal(t, removed, s.removed, name)
	}
}

func TestListSnapshots_ReturnsAllPages(t *testing.T) {
	all, err := newSnapshotServer().client.ListSnapshots(t.Context(), v1alpha1.SnapshotSearchSpec{AgentRuntime: "r"})
	require.NoError(t, err)
	assert.Equal(t, []v1alpha1.SnapshotInfo{{ID: "snap-"}, {ID: "snap-b"}, {ID: "snap-c"}}, all)
}

func TestHandle_FromASnapshotThatIsDeleted_WorksUntilItsSandboxEnds(t *testing.T) {
	s := newSnapshotServer()
	fromSnapshot := spec
	fromSnapshot.Settings = &v1alpha1.SandboxSettings{Snapshot: "base"}
	handle := s.client.Handle(fromSnapshot, nil)
	_, err := handle.Acquire(t.Context())
	require.NoError(t, err)
	for _, existed := range []bool{true, false} {
		deleted, err := s.client.DeleteSnapshot(t.Context(), "r", "base")
		require.NoError(t, err)
		assert.Equal(t, existed, deleted)
	}

	_, err = handle.Acquire(t.Context())
	require.NoError(t, err)

	clear(s.claims)
	began := s.client.Clock.Now()
	_, err = handle.Acquire(t.Context())
	assert.Equal(t, v1alpha1.StatusReasonSnapshotNotFound, apierrors.ReasonForError(err))
	assert.Zero(t, s.client.Clock.Since(began), "it is not retried")
}

func TestFork_UsesOneSnapshot_AndTheForksOutliveIt(t *testing.T) {
	s := newSnapshotServer()

	forks, err := s.source.Fork(t.Context(), 3)

	require.NoError(t, err)
	require.Len(t, s.takes, 1)
	assert.EqualValues(t, 3600, s.takes[0].TTLSeconds)
	assert.Equal(t, []string{"r/snap-1"}, s.removed)
	assert.Len(t, s.claims, 3)
	require.Len(t, forks, 3)
	for _, fork := range forks {
		created := s.claims[fork.Spec.SessionID]
		assert.True(t, created.Fork)
		assert.Equal(t, "shell/first", created.Handle)
		assert.Equal(t, &v1alpha1.SandboxSettings{Snapshot: "snap-1"}, created.Settings)

		again, err := s.client.Acquire(t.Context(), fork.Spec)
		require.NoError(t, err)
		assert.Equal(t, fork.Name, again.Name)
	}
	clear(s.claims)
	_, err = s.client.Acquire(t.Context(), forks[0].Spec)
	assert.True(t, v1alpha1.IsSandboxEnded(err), "%v", err)
}

func TestFork_OneFails_NothingIsLeft(t *testing.T) {
	s := newSnapshotServer()
	s.capacity = 2
	forks, err := s.source.Fork(t.Context(), 3)
	assert.True(t, v1alpha1.IsSandboxFailed(err), "%v", err)
	assert.Empty(t, forks)
	assert.Empty(t, s.claims)
	assert.Equal(t, []string{"r/snap-1"}, s.removed)
}

func TestFork_ItsSnapshotFails_ThatIsDeleted(t *testing.T) {
	s := newSnapshotServer()
	s.take = func(int) (v1alpha1.SnapshotPhase, error) { return v1alpha1.SnapshotFailed, nil }
	_, err := s.source.Fork(t.Context(), 1)
	failed, _ := errors.AsType[*SnapshotError](err)
	assert.Equal(t, &SnapshotError{ID: "snap-1", Reason: "Why", Message: "words"}, failed)
	assert.Equal(t, []string{"r/snap-1"}, s.removed)
}

func TestFork_BadCount_CallsNothing(t *testing.T) {
	s := newSnapshotServer()
	for _, count := range []int{0, MaxForks + 1} {
		_, err := s.source.Fork(t.Context(), count)
		assert.ErrorContains(t, err, "ask for 1 to 100 forks")
	}
	assert.Empty(t, s.takes)
}
