package ha

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/semaphore"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const (
	// perSecond is how many acquires are made while something happens to the replicas.
	perSecond = 20
	// newEvery is after how many of them one asks for a new claim, which takes a leader and a pod.
	newEvery = 3 * perSecond
	// maxStarting is how many new claims may wait at once. A slow node that is given pods faster than it starts them falls ever further
	// behind, and then fails acquires whatever the replicas do.
	maxStarting = 2
	// unharmed is for how long acquires are made before, and after, what happens.
	unharmed = 2 * time.Second
)

// standing are the sessions whose claims the other acquires find Bound.
var standing = []string{"standing-0", "standing-1", "standing-2", "standing-3"}

// acquires are calls of the client helper at a rate.
type acquires struct {
	h        *ha
	stop     func() framework.Tally
	requests *framework.Requests
	found    map[string]types.UID
}

// mayHaveMany lets new claims come and go beside those that stand.
func (h *ha) mayHaveMany() {
	h.T.Helper()
	runtime := &omniav1alpha1.AgentRuntime{}
	require.NoError(h.T, h.Client.Get(h.T.Context(), types.NamespacedName{Namespace: h.NS, Name: actor.RuntimeName},
		runtime))
	limits := framework.MakeRuntime(actor.RuntimeName, h.NS).MaxConcurrent(100).ReleaseGrace(time.Second)
	runtime.Spec.Sandbox = limits.Spec.Sandbox
	require.NoError(h.T, h.Client.Update(h.T.Context(), runtime))
}

// startAcquires begins to acquire, open loop, as one process of a runtime does: no limit of the client's own, and every
// failed request of its helper's is counted.
func (h *ha) startAcquires() *acquires {
	h.T.Helper()
	a := &acquires{h: h, requests: &framework.Requests{}, found: map[string]types.UID{}}
	for _, session := range standing {
		a.found[session] = h.Acquire(session).UID
	}
	config := h.asRuntime()
	config.QPS = -1
	config.Wrap(a.requests.Count)
	client := sandboxclient.New(h.clients(config).SandboxV1alpha1(), h.NS)
	client.DialTimeout = 0
	starting := semaphore.NewWeighted(maxStarting)
	a.stop = framework.Steadily(h.T, perSecond, func(ctx context.Context, before int) error {
		if before%newEvery == newEvery/2 && starting.TryAcquire(1) {
			defer starting.Release(1)
			return a.comeAndGo(ctx, client, before)
		}
		session := standing[before%len(standing)]
		sandbox, err := client.Acquire(ctx, spec(session))
		if err != nil {
			return err
		}
		if sandbox.UID != a.found[session] {
			return fmt.Errorf("session %s has another sandbox: %s, not %s", session, sandbox.UID, a.found[session])
		}
		return nil
	})
	a.wait()
	return a
}

// comeAndGo acquires a new claim, and releases it. To ask for a release again is the caller's.
func (a *acquires) comeAndGo(ctx context.Context, client *sandboxclient.Client, before int) error {
	sandbox, err := client.Acquire(ctx, spec(fmt.Sprintf("new-%d-%d", time.Now().UnixNano(), before)))
	if err != nil {
		return err
	}
	var last error
	err = wait.PollUntilContextTimeout(ctx, time.Second, framework.FailoverTimeout, true, func(ctx context.Context) (bool, error) {
		last = sandbox.Release(ctx)
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("releasing %s: %w (last: %w)", sandbox.Name, err, last)
	}
	return nil
}

// wait lets acquires be made for a while: there is no state that would say that enough were.
func (a *acquires) wait() {
	select {
	case <-time.After(unharmed):
	case <-a.h.T.Context().Done():
	}
}

// noneFails ends the acquires and says how they went: none failed, whatever became of single requests, and the claims are
// those of before, with their pods.
func (a *acquires) noneFails() {
	a.h.T.Helper()
	a.wait()
	tally := a.stop()
	a.h.T.Logf("%d acquires, the longest took %s, %d failed; %s", tally.Count, tally.Longest.Round(time.Millisecond), len(tally.Failures), a.requests)
	assert.Empty(a.h.T, tally.Failures)
	assert.Greater(a.h.T, tally.Count, newEvery, "new claims among them")
	claims, err := a.h.Sandbox.SandboxV1alpha1().SandboxClaims(a.h.NS).List(a.h.T.Context(), metav1.ListOptions{})
	require.NoError(a.h.T, err)
	sessions := []string{}
	for _, claim := range claims.Items {
		if uid, ok := a.found[claim.Spec.SessionID]; ok {
			assert.Equal(a.h.T, uid, claim.UID, claim.Name)
			sessions = append(sessions, claim.Spec.SessionID)
		}
	}
	slices.Sort(sessions)
	assert.Equal(a.h.T, standing, sessions, "one claim each")
}
