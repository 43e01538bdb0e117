package gateway

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// holdInterval is how often the token of an open stream is checked. With the server's lifecycle.MaxReviewAge, it stays below ten seconds.
const holdInterval = 4 * time.Second

// holds keep the sandboxes of open streams in use, and end those streams when their token stops working. All streams of a token share one.
type holds struct {
	mu      sync.Mutex
	byToken map[string]*hold
}

type hold struct {
	ctx     context.Context // ends when the token stops working, or its last stream has ended
	end     context.CancelFunc
	streams int
}

// join adds the stream of ctx until that ends, or leave is called. It calls cut if the token stops working before.
func (all *holds) join(ctx context.Context, clock clock.Clock, grant callertoken.Grant, sandbox *sandboxclient.Sandbox, cut func()) (leave func()) {
	all.mu.Lock()
	defer all.mu.Unlock()
	token := tokenOf(ctx)
	h := all.byToken[token]
	if h == nil || h.ctx.Err() != nil {
		h = &hold{}
		h.ctx, h.end = context.WithCancel(detached(ctx))
		if all.byToken == nil {
			all.byToken = map[string]*hold{}
		}
		all.byToken[token] = h
		go h.renew(clock, grant, sandbox)
	}
	h.streams++
	spare := context.AfterFunc(h.ctx, cut)
	leave = sync.OnceFunc(func() {
		spare()
		all.leave(token, h)
	})
	context.AfterFunc(ctx, leave)
	return leave
}

func (all *holds) leave(token string, h *hold) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if h.streams--; h.streams > 0 {
		return
	}
	h.end()
	if all.byToken[token] == h {
		delete(all.byToken, token)
	}
}

// renew returns when the hold has ended. A touch that fails for another reason than a refusal is no reason to end a stream.
func (h *hold) renew(clock clock.Clock, grant callertoken.Grant, sandbox *sandboxclient.Sandbox) {
	defer h.end()
	for pause := firstRenewal; ; {
		timer := clock.NewTimer(pause)
		select {
		case <-timer.C():
		case <-h.ctx.Done():
			timer.Stop()
			return
		}
		limited, cancel := context.WithTimeout(context.WithoutCancel(h.ctx), renewTimeout) // client-go would log a cancellation as an error
		next, err := sandbox.Renew(limited)
		cancel()
		if _, gone := errors.AsType[*sandboxclient.GoneError](err); gone || apierrors.IsUnauthorized(err) || grant.Expired(clock.Now()) {
			return
		}
		pause = min(cmp.Or(next, holdInterval), holdInterval)
	}
}
