package gateway

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/waittest"
)

// reusingWorld has made one call, whose answer may be reused for four seconds.
func reusingWorld(t *testing.T, clockAhead time.Duration) *world {
	w := newWorld(t, withOurTools)
	w.with(func() { w.exists, w.reusableFor, w.clockAhead = true, 4, clockAhead })
	w.succeeds()
	return w
}

func (w *world) succeeds(headers ...string) string {
	w.t.Helper()
	said := w.post("", toolCall("ours"), headers...)
	require.Contains(w.t, said, `"Calls":1`)
	return said
}

func (w *world) reuse() *answer {
	ctx := withToken(w.t.Context(), goodToken)
	return w.answers.reuse(ctx, answerKeyOf(ctx, Route{Namespace: "team", Runtime: "agent", Session: "s"}))
}

func (w *world) reports() int { return strings.Count(w.heard(), `"usedAt"`) }

func (w *world) acquires() int { return strings.Count(w.heard(), "acquire ") - w.reports() }

// reported lets a renewal become due, and waits until the API server has had this many reports, and the gateway has handled the last answer.
func (w *world) reported(reports int) {
	w.t.Helper()
	w.clock.Step(3 * time.Second)
	require.Eventually(w.t, func() bool {
		w.clock.Step(0) // fires a timer that was set for the past
		w.answers.mu.Lock()
		defer w.answers.mu.Unlock()
		for _, a := range w.answers.kept {
			a.mu.Lock()
			settled := a.isDiscarded() || a.renewAt.After(w.clock.Now())
			a.mu.Unlock()
			if !settled {
				return false
			}
		}
		return w.reports() >= reports
	}, patience, time.Millisecond)
}

func TestRepeatedCalls_AcquireOnce_AndAreReportedTogether(t *testing.T) {
	w := reusingWorld(t, time.Hour)
	for round := 1; round <= 3; round++ {
		last := w.clock.Now()
		for range 5 {
			w.succeeds()
		}
		w.reported(round)
		assert.Equal(t, round, w.reports())
		usedAt := last.Add(time.Hour).UTC().Format(metav1.RFC3339Micro)
		assert.Contains(t, w.heard(), `"mustExist":true,"resumeSession":true,"usedAt":"`+usedAt, "by the server's clock")
	}
	assert.Equal(t, 1, w.acquires())

	w.clock.Step(4 * time.Second)
	w.succeeds()
	assert.Equal(t, 2, w.acquires(), "without calls, the answer is not renewed")
	assert.Equal(t, 3, w.reports())
}

func TestAnswer_IsNotReused_ForAnotherTokenUserOrRoute(t *testing.T) {
	w := reusingWorld(t, 0)
	w.succeeds("Authorization", "Bearer "+goodToken+"-other")
	w.succeeds(v1alpha1.DelegationHeader, "alice")
	w.succeeds(v1alpha1.DelegationHeader, "bob")
	w.post("?instance=second", toolCall("ours"))
	assert.Equal(t, 5, w.acquires())
}

func TestAnswer_IsNotReused_UnlessTheServerAllowsIt(t *testing.T) {
	w := newWorld(t, withOurTools)
	w.succeeds()
	w.succeeds()
	assert.Equal(t, 2, w.acquires())
}

func TestRevocation_EndsTheReuse(t *testing.T) {
	for reason, refusal := range map[string]*apierrors.StatusError{
		"Forbidden":    apierrors.NewForbidden(v1alpha1.Resource("sandboxclaims"), "-", errors.New("no")),
		"Unauthorized": apierrors.NewUnauthorized("expired"),
	} {
		w := reusingWorld(t, 0)
		w.with(func() { w.refusals["acquire"] = refusal })
		w.succeeds()
		w.reported(1)
		assert.Contains(t, w.post("", toolCall("ours")), `"sandbox.omnia/reason":"`+reason)
		assert.Equal(t, 1, w.reports(), "a refusal is final")
	}
}

func TestRenewalThatHangs_DoesNotProlongTheAnswer(t *testing.T) {
	w := reusingWorld(t, 0)
	kept := w.reuse()
	require.NotNil(t, kept)
	w.with(func() { // the played server needs this lock
		w.clock.Step(4*time.Second - time.Microsecond)
		assert.True(t, kept.use())
		w.clock.Step(time.Microsecond)
		assert.False(t, kept.use())
	})
}

func TestRenewalThatIsLate_TheCallWaitsForIt_InPlaceOfAnAcquire(t *testing.T) {
	w := reusingWorld(t, 0)
	kept, reused := w.reuse(), make(chan *answer, 1)
	require.NotNil(t, kept)
	w.with(func() { // the played server needs this lock
		w.clock.Step(3 * time.Second)
		require.Eventually(t, func() bool {
			w.clock.Step(0)
			kept.mu.Lock()
			defer kept.mu.Unlock()
			return kept.renewed != nil
		}, patience, time.Millisecond)
		w.clock.Step(time.Second)
		timers := w.clock.Waiters()
		go func() { reused <- w.reuse() }()
		require.Eventually(t, func() bool { return w.clock.Waiters() > timers }, patience, time.Millisecond)
	})
	assert.Same(t, kept, waittest.Receive(t, reused))
}

func TestReportThatFails_IsSentAgain(t *testing.T) {
	w := reusingWorld(t, 0)
	w.succeeds()
	w.with(func() { w.refusals["acquire"] = apierrors.NewServiceUnavailable("no endpoints") })
	w.reported(3)
	assert.Equal(t, 1, w.acquires())
}

func TestReleaseAndClose_ReportEarlierCallsFirst(t *testing.T) {
	w := reusingWorld(t, 0)
	w.succeeds()
	assert.Regexp(t, "^204", w.send(http.MethodDelete, conversation, ""))
	assert.Regexp(t, `(?s)"usedAt".*release `, w.heard())
	w.succeeds()
	assert.Equal(t, 2, w.acquires(), "the next call cancels the release itself")

	w.succeeds()
	w.Close()
	assert.Equal(t, 2, w.reports())
}

func TestReusedAnswer_OfALostPod_TheCallAcquiresAndIsTold(t *testing.T) {
	w := reusingWorld(t, 0)
	w.with(func() { w.disrupt(v1alpha1.ReasonEvicted) })
	for _, k := range w.sessions.kept {
		k.session.Close() // as the end of its pod closes the connection
	}
	assert.Contains(t, w.succeeds(), evicted)
	assert.NotContains(t, w.succeeds(), evicted)
}

func TestRenewal_FindsALossOrAnotherClaim_TheNextCallAcquires(t *testing.T) {
	for name, change := range map[string]func(*world){
		"a disruption that another replica has reported": func(w *world) { w.disrupt(v1alpha1.ReasonEvicted); w.disruption.Reported = true },
		"one that nobody has reported":                   func(w *world) { w.disrupt(v1alpha1.ReasonEvicted) },
		"another claim":                                  func(w *world) { w.claims++ },
	} {
		w := reusingWorld(t, 0)
		w.succeeds()
		w.with(func() { change(w) })
		w.reported(1)
		w.succeeds()
		assert.Equal(t, 2, w.acquires(), name)
	}
}

func TestClockOffset(t *testing.T) {
	sent := time.Unix(100, 0)
	for answered, want := range map[int64]time.Duration{101: 0, 109: 0, 170: time.Minute, 40: -time.Minute} {
		assert.Equal(t, want, clockOffset(sent, time.Unix(answered, 0), sent.Add(10*time.Second)), answered)
	}
}
