package core

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// playedServer answers acquires, which may be reused for four seconds. The tests run in bubbles, so time.Sleep only
// moves the bubble's clock.
type playedServer struct {
	sandboxv1alpha1.SandboxV1alpha1Interface
	sandboxv1alpha1.SandboxClaimInterface
	t       *testing.T
	gateway *Gateway

	mu       sync.Mutex
	status   v1alpha1.SandboxAcquireStatus
	refusal  error
	latency  time.Duration // of a report
	wait     time.Duration // of an acquire, which the server adds to the time of its reuse
	acquires int
	touches  int
	reports  []v1alpha1.SandboxAcquireSpec
	ends     []v1alpha1.ReleasedClaim
}

// serverClockAhead is how far the played server's clock is ahead of the gateway's.
const serverClockAhead = time.Hour

// afterOneCall runs a test with a gateway that has an answer to reuse.
func afterOneCall(t *testing.T, test func(*testing.T, *playedServer)) {
	synctest.Test(t, func(t *testing.T) {
		s := &playedServer{t: t, SandboxV1alpha1Interface: sandboxv1alpha1.New(nil)}
		s.status = v1alpha1.SandboxAcquireStatus{ClaimName: "claim", ClaimUID: "1", Phase: v1alpha1.PhaseBound}
		s.gateway = New(Config{API: s, Wait: time.Minute, Clock: clock.RealClock{}})
		defer s.pass(time.Hour) // the last reports end
		require.NoError(t, s.call())
		test(t, s)
	})
}

func (s *playedServer) SandboxClaims(string) sandboxv1alpha1.SandboxClaimInterface { return s }

func (s *playedServer) Acquire(_ context.Context, _ string, body *v1alpha1.SandboxAcquire,
	_ metav1.CreateOptions) (*v1alpha1.SandboxAcquire, error) {
	s.mu.Lock()
	var latency, waited time.Duration
	if body.Spec.UsedAt == nil {
		s.acquires++
		waited = s.wait
	} else {
		s.reports = append(s.reports, body.Spec)
		latency = s.latency
	}
	answer, err := &v1alpha1.SandboxAcquire{Status: s.status}, s.refusal
	s.mu.Unlock()
	time.Sleep(waited)
	answer.Status.ReusableForSeconds = 4 + int32(waited.Seconds())
	answer.Status.AnsweredAt = &metav1.MicroTime{Time: time.Now().Add(serverClockAhead)}
	time.Sleep(latency)
	return answer, err
}

func (s *playedServer) Touch(context.Context, string, *v1alpha1.SandboxTouch,
	metav1.CreateOptions) (*v1alpha1.SandboxTouch, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.touches++
	return &v1alpha1.SandboxTouch{}, s.refusal
}

func (s *playedServer) Release(context.Context, string, *v1alpha1.SandboxRelease,
	metav1.CreateOptions) (*v1alpha1.SandboxRelease, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &v1alpha1.SandboxRelease{Status: v1alpha1.SandboxReleaseStatus{Claims: s.ends}}, s.refusal
}

func (s *playedServer) with(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *playedServer) call() error {
	call := s.gateway.NewCall(Route{Namespace: "team", Runtime: "agent", Session: "s"})
	return call.Do(s.t.Context(), func(*sandboxclient.Sandbox) error { return nil })
}

// pass lets time pass, and returns when the gateway has done all that is due.
func (s *playedServer) pass(duration time.Duration) {
	time.Sleep(duration)
	synctest.Wait()
}

func (s *playedServer) assertGot(acquires, reports int) {
	s.t.Helper()
	s.with(func() {
		assert.Equal(s.t, acquires, s.acquires, "acquires")
		assert.Len(s.t, s.reports, reports, "reports")
	})
}

// begin starts a call that runs until it is cut, or the test ends. The context's cause says why it was cut.
func (s *playedServer) begin() (running context.Context, end func()) {
	running, cut := context.WithCancelCause(s.t.Context())
	call := s.gateway.NewCall(Route{Namespace: "team", Runtime: "agent", Session: "s"})
	require.NoError(s.t, call.Do(running, func(*sandboxclient.Sandbox) error {
		call.Hold(running, cut)
		return nil
	}))
	return running, func() { cut(nil) }
}

func TestAnswer_AfterAWait_IsReusedAndRenewedLikeAnyOther(t *testing.T) {
	afterOneCall(t, func(t *testing.T, s *playedServer) {
		s.pass(time.Minute)
		s.with(func() { s.wait = 20 * time.Second })
		require.NoError(t, s.call())
		require.NoError(t, s.call())
		s.pass(3*time.Second - time.Millisecond)
		s.assertGot(2, 0)
		assert.Zero(t, s.touches, "the server has checked the caller after the wait")
		s.pass(time.Millisecond)
		s.assertGot(2, 1)
	})
}

func TestEnd_ReportsOnlyTheCallsThatStillMatter(t *testing.T) {
	ofSession := Route{Namespace: "team", Runtime: "agent", Session: "s"}
	ofToken := RouteOfGrant(callertoken.Grant{Namespace: "team", Runtime: "agent", Session: "s", UID: "1"})
	ended := []v1alpha1.ReleasedClaim{{UID: "1"}}
	for name, tt := range map[string]struct {
		route   Route
		ends    []v1alpha1.ReleasedClaim
		refusal error
		reports int
	}{
		"calls with the ended sandbox's token":  {route: ofToken, ends: ended},
		"calls that can keep the whole session": {route: ofSession, ends: ended, reports: 1},
		"calls to another sandbox":              {route: ofToken, ends: []v1alpha1.ReleasedClaim{{UID: "2"}}, reports: 1},
		"the end is refused":                    {route: ofToken, refusal: apierrors.NewBadRequest("no"), reports: 1},
	} {
		t.Run(name, func(t *testing.T) {
			afterOneCall(t, func(t *testing.T, s *playedServer) {
				s.pass(time.Minute)
				succeed := func(*sandboxclient.Sandbox) error { return nil }
				for range 2 {
					require.NoError(t, s.gateway.NewCall(tt.route).Do(t.Context(), succeed))
				}
				s.with(func() { s.ends, s.refusal = tt.ends, tt.refusal })
				err := Runtime{Gateway: s.gateway, Route: ofSession}.End(t.Context(), "s", "shell/default")
				assert.Equal(t, tt.refusal, err)
				s.assertGot(2, tt.reports)
				s.pass(time.Minute)
				s.assertGot(2, tt.reports)
			})
		})
	}
}

func TestRunningCall_IsKeptByTheRenewalsOfItsAnswer_WhichCancelNoRelease(t *testing.T) {
	afterOneCall(t, func(t *testing.T, s *playedServer) {
		running, end := s.begin()
		defer end()
		s.pass(time.Minute)
		require.NoError(t, running.Err())
		require.NoError(t, s.call())
		s.assertGot(1, 20)
		assert.Zero(t, s.touches)
		for _, report := range s.reports[1:] {
			assert.Zero(t, report.UsedAt.Unix())
		}
	})
}

func TestRunningCall_WhoseAnswerIsNotRenewed_EndsWithinFourSeconds(t *testing.T) {
	for after := time.Duration(0); after < 8*time.Second; after += 700 * time.Millisecond {
		afterOneCall(t, func(t *testing.T, s *playedServer) {
			running, end := s.begin()
			defer end()
			s.pass(after)
			s.with(func() { s.refusal = withoutRole })
			s.pass(holdInterval)
			assert.ErrorIs(t, context.Cause(running), errRevoked, after)
		})
	}
}

func TestRunningCall_WaitsForLateRenewals_ButNotForOneThatHangs(t *testing.T) {
	afterOneCall(t, func(t *testing.T, s *playedServer) {
		s.with(func() { s.latency = 2500 * time.Millisecond })
		_, end := s.begin()
		defer end()
		s.pass(time.Minute)
		s.assertGot(1, 20)
		assert.Zero(t, s.touches)
	})
	afterOneCall(t, func(t *testing.T, s *playedServer) {
		s.with(func() { s.latency, s.refusal = renewTimeout, withoutRole })
		running, end := s.begin()
		defer end()
		s.pass(holdInterval + lateRenewalWait)
		assert.ErrorIs(t, context.Cause(running), errRevoked)
	})
}

func TestRunningCall_InAReleasedSandbox_IsKeptByTouches(t *testing.T) {
	afterOneCall(t, func(t *testing.T, s *playedServer) {
		running, end := s.begin()
		defer end()
		s.gateway.answers.flush(t.Context(), func(Route) bool { return true })
		s.pass(firstRenewal + 2*holdInterval)
		assert.NoError(t, running.Err())
		assert.Equal(t, 3, s.touches)
	})
}

func TestRepeatedCalls_AcquireOnce_AndAreReportedTogether(t *testing.T) {
	afterOneCall(t, func(t *testing.T, s *playedServer) {
		for round := 1; round <= 3; round++ {
			last := time.Now()
			for range 5 {
				require.NoError(t, s.call())
			}
			s.pass(3 * time.Second)
			s.assertGot(1, round)
			report := s.reports[round-1]
			assert.True(t, report.MustExist && report.ResumeSession)
			assert.Equal(t, serverClockAhead, report.UsedAt.Sub(last), "by the server's clock")
		}
		s.pass(4 * time.Second) // without calls, the answer is not renewed
		require.NoError(t, s.call())
		s.assertGot(2, 3)
	})
}

func TestNewEndAt_EndsTheReuse_OnlyIfTheAnswerCouldOutlastIt(t *testing.T) {
	for left, acquires := range map[time.Duration]int{time.Second: 2, time.Minute: 1} {
		afterOneCall(t, func(t *testing.T, s *playedServer) {
			runtime := Runtime{Gateway: s.gateway, Route: Route{Namespace: "team", Runtime: "agent"}}
			info := &v1alpha1.SandboxInfo{SessionID: "s", Handle: "shell/default"}
			_, err := runtime.Touch(t.Context(), info, v1alpha1.SandboxTouchSpec{EndAt: TimeAfter(time.Now(), left)})
			require.NoError(t, err)
			s.pass(2 * time.Second)
			require.NoError(t, s.call())
			s.assertGot(acquires, 0)
		})
	}
}

func TestRevocation_EndsTheReuse(t *testing.T) {
	for _, refusal := range []error{unauthorized, withoutRole} {
		afterOneCall(t, func(t *testing.T, s *playedServer) {
			s.with(func() { s.refusal = refusal })
			require.NoError(t, s.call())
			s.pass(3 * time.Second)
			assert.Equal(t, apierrors.ReasonForError(refusal), Classify(s.call()).Reason)
			s.pass(time.Minute)
			s.with(func() { assert.Len(t, s.reports, 1, "a refusal is final") })
		})
	}
}

func TestRenewalThatHangs_DoesNotProlongTheAnswer(t *testing.T) {
	afterOneCall(t, func(t *testing.T, s *playedServer) {
		s.with(func() { s.latency = 10 * time.Second })
		require.NoError(t, s.call())
		s.pass(4*time.Second - time.Microsecond)
		require.NoError(t, s.call())
		s.assertGot(1, 1)
		s.pass(time.Microsecond)
		require.NoError(t, s.call())
		s.assertGot(2, 1)
	})
}

func TestRenewalThatIsLate_TheCallWaitsForIt_InPlaceOfAnAcquire(t *testing.T) {
	afterOneCall(t, func(t *testing.T, s *playedServer) {
		s.with(func() { s.latency = 2 * time.Second })
		require.NoError(t, s.call())
		s.pass(4 * time.Second)
		require.NoError(t, s.call())
		s.assertGot(1, 1)
	})
}

func TestReportThatFails_IsSentAgain(t *testing.T) {
	afterOneCall(t, func(t *testing.T, s *playedServer) {
		require.NoError(t, s.call())
		s.with(func() { s.refusal = unavailable })
		s.pass(3 * time.Second) // the renewal, and at once the first retry
		s.with(func() { s.refusal = nil })
		s.pass(time.Minute)
		s.assertGot(1, 3)
	})
}

func TestRenewal_FindsALossOrAnotherClaim_TheNextCallAcquires(t *testing.T) {
	for name, change := range map[string]func(*v1alpha1.SandboxAcquireStatus){
		"a disruption that another replica has reported": func(status *v1alpha1.SandboxAcquireStatus) {
			status.LastDisruption = &v1alpha1.Disruption{At: metav1.NowMicro(), Reported: true}
		},
		"one that nobody has reported": func(status *v1alpha1.SandboxAcquireStatus) {
			status.LastDisruption = &v1alpha1.Disruption{At: metav1.NowMicro()}
		},
		"another claim": func(status *v1alpha1.SandboxAcquireStatus) { status.ClaimUID = "2" },
	} {
		t.Run(name, func(t *testing.T) {
			afterOneCall(t, func(t *testing.T, s *playedServer) {
				require.NoError(t, s.call())
				s.with(func() { change(&s.status) })
				s.pass(3 * time.Second)
				require.NoError(t, s.call())
				s.assertGot(2, 1)
			})
		})
	}
}

func TestClockOffset(t *testing.T) {
	sent := time.Unix(100, 0)
	for answered, want := range map[int64]time.Duration{101: 0, 109: 0, 170: time.Minute, 40: -time.Minute} {
		assert.Equal(t, want, clockOffset(sent, time.Unix(answered, 0), sent.Add(10*time.Second)), answered)
	}
}
