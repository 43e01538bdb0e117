package apiserver

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
)

// slowHost answers once it is let, and remembers its answers as the real authorizer does. It allows only alice.
type slowHost struct {
	let     chan struct{}
	reviews atomic.Int32
	known   sync.Map
}

func (h *slowHost) authorize(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	name := a.GetUser().GetName()
	if _, known := h.known.Load(name); !known {
		h.reviews.Add(1)
		select {
		case <-h.let:
			h.known.Store(name, true)
		case <-ctx.Done():
			return authorizer.DecisionNoOpinion, "", ctx.Err()
		}
	}
	if name != "alice" {
		return authorizer.DecisionDeny, "", nil
	}
	return authorizer.DecisionAllow, "", nil
}

type verdict struct {
	decision authorizer.Decision
	err      error
}

// newSlowHost also gives a function that begins a request, and returns when that waits.
func newSlowHost() (*slowHost, func(ctx context.Context, name string) <-chan verdict) {
	host := &slowHost{let: make(chan struct{})}
	authorize := askOnce(authorizer.AuthorizerFunc(host.authorize))
	return host, func(ctx context.Context, name string) <-chan verdict {
		out := make(chan verdict, 1)
		go func() {
			decision, _, err := authorize(ctx, authorizer.AttributesRecord{User: &user.DefaultInfo{Name: name}, Verb: "create", Resource: "sandboxclaims"})
			out <- verdict{decision, err}
		}()
		synctest.Wait()
		return out
	}
}

func TestAskOnce_ABurstAsksTheHostOnce_AndHoldsUpNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, ask := newSlowHost()
		var burst []<-chan verdict
		for range 100 {
			burst = append(burst, ask(t.Context(), "alice"))
		}
		other := ask(t.Context(), "mallory")
		assert.EqualValues(t, 2, host.reviews.Load())
		close(host.let)
		for _, answer := range burst {
			assert.Equal(t, verdict{decision: authorizer.DecisionAllow}, <-answer)
		}
		assert.Equal(t, verdict{decision: authorizer.DecisionDeny}, <-other)
		assert.EqualValues(t, 2, host.reviews.Load())
	})
}

func TestQuestion_OfAnotherPodOfTheServiceAccount_IsAnother(t *testing.T) {
	of := func(pod string) string {
		return question(authorizer.AttributesRecord{User: &user.DefaultInfo{Name: "agent", Extra: map[string][]string{serviceaccount.PodNameKey: {pod}}}})
	}
	assert.NotEqual(t, of("a"), of("b"))
}

func TestAskOnce_ACallerHangsUp_TheOthersAreAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, ask := newSlowHost()
		asking, endAsking := context.WithCancel(t.Context())
		waiting, endWaiting := context.WithCancel(t.Context())
		first, second, third := ask(asking, "alice"), ask(waiting, "alice"), ask(t.Context(), "alice")
		hungUp := verdict{authorizer.DecisionNoOpinion, context.Canceled}
		endWaiting()
		assert.Equal(t, hungUp, <-second)
		endAsking()
		assert.Equal(t, hungUp, <-first)
		close(host.let)
		assert.Equal(t, verdict{decision: authorizer.DecisionAllow}, <-third)
	})
}
