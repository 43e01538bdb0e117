package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

func (w *world) acquire(body string) string {
	return w.send(http.MethodPost, "/api/acquire/team/agent/s", body)
}

func TestAcquire_PassesSettingsOn_AndAnswersWithTheConfirmedOnes(t *testing.T) {
	w := newWorld(t, stateful)
	w.confirmed = &v1alpha1.SandboxSettings{
		Image: "example.com/a", CPU: ptr.To(resource.MustParse("1500m")), Memory: ptr.To(resource.MustParse("2Gi")),
		NoNetwork: true,
	}

	said := w.acquire(`{"settings": {"image": "example.com/a", "cpu": 1.5, "memory": "2Gi",
		"disk": null, "noNetwork": true}}`)

	const settings = `"settings":{"image":"example.com/a","cpu":"1500m","memory":"2Gi","noNetwork":true}`
	assert.Regexp(t, "^200 .*"+settings, said)
	assert.Contains(t, w.heard(), settings)
	assert.NotContains(t, w.heard(), "keepWaiting")
}

func TestAcquire_BadInput_NamesTheField(t *testing.T) {
	w := newWorld(t, stateful)
	for body, want := range map[string]string{
		`{"settings": {"memory": "2GB"}}`:                "settings.memory is .*did you mean 2Gi",
		`{"settings": {"cpu": "2 cores"}}`:               "settings.cpu is .*number of CPUs: did you mean 2",
		`{"settings": {"disk": {}}}`:                     "settings.disk is .*such as 512Mi",
		`{"settings": {"disk": "1e-999999999"}}`:         "settings.disk is",
		`{"Settings": {"CPU": 1e-999999999}}`:            "settings.cpu is",
		`{"settings": {"cpu": 1e-999999999, "Cpu": ""}}`: "settings.cpu is",
		`{"waitSeconds": 0}`:                             "waitSeconds is 0, but must be at least 1",
		`{"waitSeconds": "10"}`:                          "waitSeconds",
	} {
		assert.Regexp(t, "^400 .*"+want, w.acquire(body), body)
	}
	assert.Empty(t, w.heard())
}

func TestAcquire_WithWaitSeconds_SaysWhatTheSandboxWaitsFor(t *testing.T) {
	for seconds, calls := range map[string]int{"3": 1, "1e300": 2} { // the gateway's own limit is two calls
		w := newWorld(t, stateful)
		w.pending = true

		said := w.acquire(`{"waitSeconds": ` + seconds + `}`)

		assert.Regexp(t, `^503 .*Reason:.NotReady.*Pending: Unschedulable: 0/3 nodes`, said)
		assert.Equal(t, calls, strings.Count(w.heard(), `"keepWaiting":true`))
	}
}

func TestAcquire_WithAFullQueue_SaysSo(t *testing.T) {
	w := newWorld(t, stateful)
	w.refusals["acquire"] = apierrors.NewTooManyRequests("100 claims are queued", 0)
	assert.Regexp(t, `^503 .*not ready yet \(100 claims are queued\)`, w.acquire(`{"waitSeconds": 1}`))
}

func TestAcquire_WithWaitSeconds_LifetimeCountsFromReadiness(t *testing.T) {
	const none = time.Duration(0)
	for name, tt := range map[string]struct {
		state v1alpha1.SandboxState
		// These count from the request. has is the claim's endAt after the acquire.
		asked, takes, sent, has, touched time.Duration
	}{
		"ready at once":       {"", time.Hour, 0, time.Hour, time.Hour, none},
		"ready later":         {"", time.Hour, 8 * time.Second, time.Hour, time.Hour, time.Hour + 8*time.Second},
		"short, and late":     {"", time.Second, 8 * time.Second, 70 * time.Second, 70 * time.Second, 9 * time.Second},
		"short, and running":  {v1alpha1.StateRunning, time.Second, 0, time.Second, 30 * time.Second, none},
		"it had a longer one": {"", time.Second, 8 * time.Second, 70 * time.Second, time.Hour, none},
		"it had none":         {"", time.Hour, 8 * time.Second, time.Hour, none, none},
	} {
		w := newWorld(t, stateful)
		began := w.clock.Now()
		endAt := func(d time.Duration) string {
			return fmt.Sprintf(`"endAt":%q`, core.TimeAfter(began, d).UTC().Format(time.RFC3339))
		}
		w.found.State = tt.state
		if tt.has != none {
			w.found.EndAt = core.TimeAfter(began, tt.has)
		}
		w.afterAcquire = func() { w.clock.Step(tt.takes) }

		said := w.acquire(fmt.Sprintf(`{"waitSeconds": 10, "endAfterSeconds": %v}`, tt.asked.Seconds()))

		assert.Regexp(t, "^200 ", said, name)
		acquires, touch, _ := strings.Cut(w.heard(), "touch ")
		assert.Contains(t, acquires, endAt(tt.sent), name)
		if tt.touched == none {
			assert.NotContains(t, touch, "endAt", name)
		} else {
			assert.Contains(t, touch, endAt(tt.touched), name)
		}
	}
}

// holdAcquires makes each acquire wait until its caller hangs up. The channel gets an element when one has arrived.
func (w *world) holdAcquires() <-chan struct{} {
	arrived := make(chan struct{}, 10)
	w.with(func() { w.heldAcquires = arrived })
	return arrived
}

func TestAcquire_AtAReplicaThatShutsDown_IsToldToCallAgain(t *testing.T) {
	w := newWorld(t, stateful)
	arrived, said := w.holdAcquires(), make(chan string, 1)
	go func() { said <- w.acquire(`{"waitSeconds": 50}`) }()
	waittest.Receive(t, arrived)

	w.Drain()

	assert.Regexp(t, `^503 .*Reason:.NotReady.*shutting down`, waittest.Receive(t, said))
	assert.NotContains(t, w.heard(), "release")
}

func TestAcquires_ThatWait_DoNotLockOutTheEndOfASandbox(t *testing.T) {
	w := newWorld(t, stateful)
	arrived := w.holdAcquires()
	for range 4 {
		go w.acquire(`{"waitSeconds": 50}`)
		waittest.Receive(t, arrived)
	}
	require.Regexp(t, "^429 ", w.acquire(`{"waitSeconds": 50}`))
	assert.Regexp(t, "^200 ", w.send(http.MethodPost, "/api/end/team/agent/other", ""))
}

func TestAcquire_RefusalOfASetting_KeepsItsReasonAndStatus(t *testing.T) {
	for reason, code := range map[metav1.StatusReason]int32{
		v1alpha1.StatusReasonSettingNotPermitted: 403,
		v1alpha1.StatusReasonFullRootNotAllowed:  403,
		v1alpha1.StatusReasonImageNotFound:       422,
	} {
		w := newWorld(t, stateful)
		w.refusals["acquire"] = &apierrors.StatusError{ErrStatus: metav1.Status{
			Status: metav1.StatusFailure, Code: code, Reason: reason, Message: "why",
		}}
		assert.Regexp(t, fmt.Sprintf("^%d .*Reason:.%s.*why", code, reason), w.acquire(`{"waitSeconds": 50}`))
		assert.Equal(t, 1, w.acquires(), "it is not retried")
	}
}
