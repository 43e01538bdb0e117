package gateway

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

const (
	takeURL   = "/api/snapshot/team/agent/s"
	listURL   = "/api/snapshots/team/agent"
	deleteURL = "/api/delete-snapshot/team/agent"
)

// playedSnapshot is the only snapshot of the played API server.
type playedSnapshot struct {
	// phases are the answers to the next requests for it. The last one is repeated.
	phases []v1alpha1.SnapshotPhase
	info   v1alpha1.SnapshotInfo
	onTake func()
}

func (s *playedSnapshot) answer(subresource string) any {
	switch subresource {
	case "snapshot":
		s.info.Phase = s.phases[0]
		if len(s.phases) > 1 {
			s.phases = s.phases[1:]
		}
		if s.onTake != nil {
			s.onTake()
		}
		return v1alpha1.SnapshotTake{Status: &s.info}
	case "remove":
		return v1alpha1.SnapshotRemove{Status: v1alpha1.SnapshotRemoveStatus{Deleted: true}}
	}
	var page v1alpha1.SnapshotSearch
	if s.info.Phase == v1alpha1.SnapshotReady {
		page.Status = v1alpha1.SnapshotSearchStatus{Items: []v1alpha1.SnapshotInfo{s.info}, Continue: "next"}
	}
	return page
}

func newSnapshotWorld(t *testing.T, phases ...v1alpha1.SnapshotPhase) *world {
	w := newWorld(t, stateful)
	w.found.ClaimUID = "uid"
	w.snapshot = playedSnapshot{phases: phases, info: v1alpha1.SnapshotInfo{ID: "snap-1"}}
	return w
}

func (w *world) awaitSnapshot(ctx context.Context) (v1alpha1.SnapshotInfo, error) {
	runtime := core.Runtime{Gateway: w.Gateway.Gateway, Route: core.Route{Namespace: "team", Runtime: "agent"}}
	return runtime.AwaitSnapshot(core.WithToken(ctx, goodToken), &w.found, v1alpha1.SnapshotTakeSpec{})
}

func TestSnapshotRoutes_PassRequestsAndAnswersOn(t *testing.T) {
	for name, seal := range map[string]*keys.Seal{"in the cluster": nil, "with a person's rights": {}} {
		w := newSnapshotWorld(t, v1alpha1.SnapshotRunning, v1alpha1.SnapshotReady)
		w.OwnSeal = seal
		const take = `{"requestID": "r", "name": "a", "keep": true, "ttlSeconds": 60, "waitSeconds": 1.5}`

		assert.Regexp(t, `^200 .*"id":"snap-1","phase":"Running"`, w.send(http.MethodPost, takeURL, take), name)
		assert.Regexp(t, `^200 .*"phase":"Ready"`, w.send(http.MethodPost, takeURL+"/shell", take), name)
		assert.Regexp(t, `^200 .*"items":.."id":"snap-1".*"continue":"next"`, w.send(http.MethodPost, listURL,
			`{"agentRuntime": "other", "snapshot": "a", "claimUID": "uid", "limit": 2, "continue": "c"}`), name)
		assert.Regexp(t, `^200 .*"deleted":true`, w.send(http.MethodPost, deleteURL, `{"snapshot": "a"}`), name)

		for _, spec := range []string{
			`{"uid":"uid","requestID":"r","name":"a","keep":true,"ttlSeconds":60,"waitSeconds":2}`,
			`{"agentRuntime":"agent","snapshot":"a","claimUID":"uid","limit":2,"continue":"c"}`,
			`{"agentRuntime":"agent","snapshot":"a"}`,
		} {
			assert.Contains(t, w.heard(), spec, name)
		}
		assert.NotContains(t, w.heard(), "acquire", name)
	}
}

func TestSnapshot_WaitsNoLongerThanTheServerAllows(t *testing.T) {
	for _, body := range []string{`{"requestID": "r"}`, `{"requestID": "r", "waitSeconds": 1e30}`} {
		w := newSnapshotWorld(t, v1alpha1.SnapshotReady)
		assert.Regexp(t, "^200 ", w.send(http.MethodPost, takeURL, body))
		assert.Contains(t, w.heard(), `"waitSeconds":25}`)
	}
}

func TestSnapshotRoutes_BadInput_IsNamed(t *testing.T) {
	w := newSnapshotWorld(t)
	assert.Regexp(t, `^400 .*waitSeconds is -1`, w.send(http.MethodPost, takeURL, `{"waitSeconds": -1}`))
	assert.Regexp(t, `^400 .*unknown field .*name`, w.send(http.MethodPost, listURL, `{"name": "a"}`))
	assert.Regexp(t, `^400 .*unknown field .*id`, w.send(http.MethodPost, deleteURL, `{"id": "a"}`))
	assert.Empty(t, w.heard())
}

func TestSnapshotRoutes_AreRetriedOnlyWhileTheServerRestarts(t *testing.T) {
	resource := v1alpha1.Resource("any")
	notServed := apierrors.NewGenericServerResponse(http.StatusNotFound, http.MethodPost, resource, "", "", 0, false)
	forbidden := apierrors.NewForbidden(resource, "", assert.AnError)
	for name, tc := range map[string]struct {
		refusal *apierrors.StatusError
		want    string
		retried bool
	}{
		"a caller without permission": {refusal: forbidden, want: `^403 `},
		"a server that is restarting": {refusal: notServed, want: `^503 .*NotReady`, retried: true},
	} {
		for subresource, url := range map[string]string{"snapshot": takeURL, "remove": deleteURL} {
			w := newSnapshotWorld(t)
			w.refusals[subresource] = tc.refusal
			assert.Regexp(t, tc.want, w.send(http.MethodPost, url, "{}"), name)
			assert.Equal(t, tc.retried, strings.Count(w.heard(), subresource+"  {") > 1, name)
		}
	}
}

func TestAcquire_Fork_IsPassedOn_AndItsSnapshotIsConfirmed(t *testing.T) {
	const body = `{"settings": {"snapshot": "snap-1"}, "fork": true}`
	w := newWorld(t, stateful)
	w.confirmed = &v1alpha1.SandboxSettings{Snapshot: "snap-1"}
	assert.Regexp(t, `^200 .*"settings":{"snapshot":"snap-1"}`, w.acquire(body))
	assert.Contains(t, w.heard(), `"fork":true`)
}

func TestAwaitSnapshot_RepeatsOneRequestUntilItIsReady(t *testing.T) {
	w := newSnapshotWorld(t, v1alpha1.SnapshotPending, v1alpha1.SnapshotRunning, v1alpha1.SnapshotReady)

	snapshot, err := w.awaitSnapshot(t.Context())

	require.NoError(t, err)
	assert.Equal(t, v1alpha1.SnapshotReady, snapshot.Phase)
	requestID := regexp.MustCompile(`"requestID":"\w+"`).FindString(w.heard())
	assert.Equal(t, 3, strings.Count(w.heard(), requestID))
	assert.NotContains(t, w.heard(), "remove")
}

func TestAwaitSnapshot_FailedOne_IsExplainedAndDeleted(t *testing.T) {
	w := newSnapshotWorld(t, v1alpha1.SnapshotPending, v1alpha1.SnapshotFailed)
	w.snapshot.info.Reason = v1alpha1.ReasonStoreFull
	w.snapshot.info.Message = "delete some"

	_, err := w.awaitSnapshot(t.Context())

	assert.EqualError(t, err, "SnapshotFailed: the snapshot failed (StoreFull): delete some")
	assert.Regexp(t, `remove .*"snapshot":"snap-1"`, w.heard())
}

func TestAwaitSnapshot_DeletedMeanwhile_IsAFailure(t *testing.T) {
	w := newSnapshotWorld(t, v1alpha1.SnapshotPending)
	notFound := metav1.Status{Status: metav1.StatusFailure, Code: 404, Reason: v1alpha1.StatusReasonSnapshotNotFound}
	w.snapshot.onTake = func() { w.refusals["snapshot"] = &apierrors.StatusError{ErrStatus: notFound} }

	_, err := w.awaitSnapshot(t.Context())

	assert.EqualError(t, err, "SnapshotFailed: the snapshot was deleted while it was being taken")
}

func TestAwaitSnapshot_CallerLeaves_DeletesItUnlessItHasReplacedAnother(t *testing.T) {
	for _, tc := range []struct {
		name    string
		phase   v1alpha1.SnapshotPhase
		deleted bool
	}{
		{phase: v1alpha1.SnapshotRunning, deleted: true},
		{phase: v1alpha1.SnapshotReady, deleted: true},
		{name: "named", phase: v1alpha1.SnapshotRunning, deleted: true},
		{name: "named", phase: v1alpha1.SnapshotReady},
	} {
		w := newSnapshotWorld(t, tc.phase)
		ctx, leave := context.WithCancel(t.Context())
		w.snapshot.info.Name = tc.name
		w.snapshot.onTake = leave

		_, err := w.awaitSnapshot(ctx)

		assert.ErrorIs(t, err, context.Canceled, tc)
		assert.Equal(t, tc.deleted, strings.Contains(w.heard(), "remove  {"), tc)
	}
}
