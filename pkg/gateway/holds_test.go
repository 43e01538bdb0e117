package gateway

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// test/clients tries every credential with every kind of connection. These tests check when each ends.

var (
	unauthorized = apierrors.NewUnauthorized("revoked")
	withoutRole  = apierrors.NewForbidden(v1alpha1.Resource("sandboxclaims"), "claim",
		errors.New(`alice cannot create resource "sandboxclaims/touch" in API group "sandbox.omnia"`))
	unavailable = apierrors.NewServiceUnavailable("no endpoints")
)

func TestOpenConnection_EndsAtTheFirstTouchAfterARevocation(t *testing.T) {
	// Each opens a connection, and returns a channel that gets an element when it has ended.
	connections := map[string]func(*testing.T) (*world, <-chan string){
		"a tool call": func(t *testing.T) (*world, <-chan string) {
			w := newWorld(t, stateful)
			w.with(func() { w.renewalToken = sandboxToken })
			answered := w.begin("", toolCall("hang"))
			waittest.Receive(t, w.running)
			return w, answered
		},
		"a stream": func(t *testing.T) (*world, <-chan string) {
			ended := make(chan string, 1)
			w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
				fmt.Fprint(out, "begun")
				assert.NoError(t, http.NewResponseController(out).Flush())
				<-r.Context().Done()
				ended <- ""
			})
			answer, err := w.open(http.MethodGet, "/files", "", "X-Access-Token", sandboxToken)
			require.NoError(t, err)
			t.Cleanup(func() { _ = answer.Body.Close() })
			return w, ended
		},
	}
	for kind, open := range connections {
		for _, refusal := range []*apierrors.StatusError{unauthorized, withoutRole} {
			t.Run(kind+" "+string(refusal.ErrStatus.Reason), func(t *testing.T) {
				w, ended := open(t)
				w.with(func() { w.refusals["touch"] = refusal })
				renewals := func() int { return strings.Count(w.heard(), "touch  ") }
				require.Eventually(t, func() bool {
					w.clock.Step(time.Second)
					return renewals() > 0
				}, patience, time.Millisecond)
				waittest.Receive(t, ended)
				assert.Equal(t, 1, renewals())
			})
		}
	}
}

func TestStream_OutlastsItsCallersToken_ByHours(t *testing.T) {
	finish := make(chan struct{})
	w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
		fmt.Fprint(out, "begun")
		assert.NoError(t, http.NewResponseController(out).Flush())
		select {
		case <-finish:
			fmt.Fprint(out, ", and finished")
		case <-r.Context().Done():
		}
	})
	renewal := sandboxGrant
	renewal.Renewal = true
	w.with(func() { w.renewalToken = passingToken(renewal) })
	answer, err := w.open(http.MethodPost, run, "", "X-Access-Token", sandboxToken)
	require.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()

	w.with(func() { w.expiredToken = sandboxToken })
	for began := w.clock.Now(); w.clock.Since(began) < 4*time.Hour; {
		require.Eventually(t, w.clock.HasWaiters, patience, time.Millisecond, "the hold has ended")
		w.clock.Step(10 * time.Minute)
	}
	close(finish)

	body, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	assert.Equal(t, "begun, and finished", string(body))
}

func TestCall_RevokedWhileItWaitedForItsSandbox_IsNotSent(t *testing.T) {
	w := newWorld(t, stateful)
	w.post("", toolCall("count")) // its connection is kept
	w.with(func() {
		w.afterAcquire = func() {
			w.refusals["touch"] = unauthorized
			w.clock.Step(10 * time.Second)
		}
	})
	assert.Contains(t, w.post("", toolCall("count")), `"sandbox.omnia/reason":"Unauthorized"`)
}

func TestAPI_OutlastsAPassingOutage(t *testing.T) {
	for action, path := range map[string]string{"search": "/api/search/team/agent", "release": "/api/end/team/agent/s"} {
		w := newWorld(t, stateful)
		w.with(func() {
			w.refusals[action] = unavailable
			w.afterRefusal = func() { clear(w.refusals) }
		})
		assert.Regexp(t, "^200 ", w.send(http.MethodPost, path, ""), action)

		// The aggregator's 404 says nothing about a sandbox.
		w.with(func() {
			w.refusals[action] = apierrors.NewNotFound(v1alpha1.Resource("sandboxclaims"), "")
			w.afterRefusal = nil
		})
		assert.Regexp(t, "^503 ", w.send(http.MethodPost, path, ""), action)
	}
}

func TestAPI_ThatRefusesTheGatewayItself_IsAnOutage(t *testing.T) {
	w := newWorld(t, stateful)
	w.with(func() { w.refusals["search"] = unauthorized })
	assert.Regexp(t, "^401 ", w.send(http.MethodPost, "/api/search/team/agent", ""))
	w.with(func() { w.refusesGateway = true })
	assert.Regexp(t, "^503 ", w.send(http.MethodPost, "/api/search/team/agent", ""))
}
