package mcpapi

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi/upstream"
)

// How many sessions are kept, in all and with one sandbox. A namespace or sandbox that has used up its share loses the
// one that was idle longest.
const maxSessions, maxSessionsOfClaim = 8192, 4

// OpenSessions is the metric of sessions, for all gateways of this process.
var OpenSessions = prometheus.NewGauge(prometheus.GaugeOpts{
	Name: "sandbox_omnia_gateway_sessions", Help: "MCP sessions that are kept with sandboxes.",
})

type sessionKey struct {
	core.Run
	port, path string
	sse        bool
}

// sessions are the MCP sessions with sandboxes. They are kept between calls, because a browser or a shell may live in one.
type sessions struct {
	clock clock.WithDelayedExecution
	slots *fairshare.Limit[string] // by namespace

	mu   sync.Mutex
	kept map[sessionKey]*kept
}

type kept struct {
	key     sessionKey
	opening chan struct{}     // full while a call looks at session, or opens it
	session *upstream.Session // nil until it is open

	// The lock of sessions guards these.
	users    int
	lastUsed time.Time
	expiry   clock.Timer
}

func newSessions(clock clock.WithDelayedExecution) *sessions {
	return &sessions{clock: clock, slots: fairshare.New[string](maxSessions), kept: map[sessionKey]*kept{}}
}

// use returns the session of this key, which it opens if there is none or the server has lost it. It is kept at least until done is called.
func (s *sessions) use(ctx context.Context, key sessionKey, open func() (*upstream.Session, error)) (_ *upstream.Session, done func(), _ error) {
	k, err := s.join(key)
	if err != nil {
		return nil, nil, err
	}
	done = func() { s.leave(k) }
	session, err := k.open(ctx, open)
	if err != nil {
		done()
		return nil, nil, err
	}
	return session, done, nil
}

func (k *kept) open(ctx context.Context, open func() (*upstream.Session, error)) (_ *upstream.Session, err error) {
	select {
	case k.opening <- struct{}{}:
		defer func() { <-k.opening }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if k.session != nil && k.session.Lost() {
		k.session.Close()
		k.session = nil
	}
	if k.session == nil {
		k.session, err = open()
	}
	return k.session, err
}

func (s *sessions) join(key sessionKey) (*kept, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kept[key]
	if k == nil {
		if !s.acquireSlot(key) {
			return nil, core.Refuse(metav1.StatusReasonTooManyRequests,
				"the gateway has too many sessions with your sandboxes: call again when a call has ended")
		}
		k = &kept{key: key, opening: make(chan struct{}, 1)}
		s.kept[key] = k
		OpenSessions.Inc()
	}
	k.users++
	return k, nil
}

func (s *sessions) acquireSlot(key sessionKey) bool {
	for {
		count, oldest := s.among(func(other sessionKey) bool { return other.Claim == key.Claim })
		if count < maxSessionsOfClaim {
			if s.slots.Take(key.Namespace) {
				return true
			}
			_, oldest = s.among(func(other sessionKey) bool { return other.Namespace == key.Namespace })
		}
		if oldest == nil {
			return false
		}
		go s.remove(oldest)()
	}
}

// among counts some of the sessions, and finds the one of them that has been idle longest.
func (s *sessions) among(some func(sessionKey) bool) (count int, oldest *kept) {
	for key, k := range s.kept {
		if !some(key) {
			continue
		}
		if count++; k.users == 0 && (oldest == nil || k.lastUsed.Before(oldest.lastUsed)) {
			oldest = k
		}
	}
	return count, oldest
}

func (s *sessions) leave(k *kept) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k.users--
	k.lastUsed = s.clock.Now()
	switch {
	case k.users == 0 && k.session == nil:
		s.remove(k)
	case k.expiry == nil:
		k.expiry = s.clock.AfterFunc(core.IdleTimeout, func() { go s.expire(k) })
	default:
		k.expiry.Reset(core.IdleTimeout)
	}
}

func (s *sessions) expire(k *kept) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k.users == 0 && s.kept[k.key] == k && s.clock.Since(k.lastUsed) >= core.IdleTimeout {
		go s.remove(k)()
	}
}

// remove forgets a session that has no users, and returns what closes it.
func (s *sessions) remove(k *kept) (closeSession func()) {
	delete(s.kept, k.key)
	s.slots.Return(k.key.Namespace)
	OpenSessions.Dec()
	if k.expiry != nil {
		k.expiry.Stop()
	}
	return k.session.Close
}

func (s *sessions) close() {
	var closing sync.WaitGroup
	defer closing.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.kept {
		if k.users == 0 {
			closing.Go(s.remove(k))
		}
	}
}
