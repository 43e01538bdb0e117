package core

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

const (
	// firstRenewal is when a running call first renews its claim.
	firstRenewal = time.Second
	// holdInterval is how often it does so at least. With the server's renewals.MaxReviewAge, it stays below ten seconds.
	holdInterval = 4 * time.Second
	renewTimeout = 15 * time.Second
	// restartGrace is how long after an outage a 403 counts as part of it. A kube-apiserver that has just started does
	// not know the cluster's roles yet, and the server caches its refusals.
	restartGrace = 15 * time.Second
)

// Why a hold ends its calls.
var (
	ErrGone       = errors.New("its claim is gone, or no longer yours")
	errRevoked    = errors.New("your access to the sandbox has ended")
	errUnverified = errors.New("the Kubernetes API has not confirmed your access for " + renewals.OutageGrace.String())
)

// holds keep the sandboxes of running calls and open streams in use, and end those when their caller loses access.
// All calls with one credential to one sandbox share a hold.
type holds struct {
	mu   sync.Mutex
	open map[holdKey]*hold
}

type holdKey struct {
	credential string
	claim      types.UID
}

type hold struct {
	ctx   context.Context // ends when the caller has lost access, or its last call has ended
	end   context.CancelCauseFunc
	calls int
}

// Hold keeps the call's sandbox in use until ctx ends, or leave is called. It calls cut if the caller loses
// access before.
func (c *Call) Hold(ctx context.Context, cut func(cause error)) (leave func()) {
	sandbox := c.sandbox
	key := holdKey{tokenOf(ctx), sandbox.UID}
	credential := cmp.Or(c.status.RenewalToken, key.credential)
	reused := c.key
	h := c.holds.join(key, func(held context.Context) error {
		return c.renewWhileAllowed(WithToken(held, credential), sandbox, reused)
	})
	spare := context.AfterFunc(h.ctx, func() { cut(context.Cause(h.ctx)) })
	leave = sync.OnceFunc(func() {
		spare()
		c.holds.leave(key, h)
	})
	context.AfterFunc(ctx, leave)
	return leave
}

// join adds a call to a hold. If the hold is new, it lasts until renew returns.
func (all *holds) join(key holdKey, renew func(context.Context) error) *hold {
	all.mu.Lock()
	defer all.mu.Unlock()
	h := all.open[key]
	if h == nil || h.ctx.Err() != nil {
		h = &hold{}
		h.ctx, h.end = context.WithCancelCause(context.Background())
		if all.open == nil {
			all.open = map[holdKey]*hold{}
		}
		all.open[key] = h
		go func() { h.end(renew(h.ctx)) }()
	}
	h.calls++
	return h
}

func (all *holds) leave(key holdKey, h *hold) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if h.calls--; h.calls > 0 {
		return
	}
	h.end(nil)
	if all.open[key] == h {
		delete(all.open, key)
	}
}

// renewWhileAllowed keeps a claim in use until ctx ends, or it returns why its calls must end. While the answer of this
// key is valid, its renewals do that, because they are sent in batches. Otherwise it touches the claim with the
// credential of ctx.
func (g *Gateway) renewWhileAllowed(ctx context.Context, sandbox *sandboxclient.Sandbox, reused answerKey) error {
	grant, isGrant := callertoken.ReadGrant(tokenOf(ctx))
	_, isKey := callertoken.ReadKey(tokenOf(ctx))
	// Any other token gets a 401 also when it has merely expired, such as that of a local gateway's kubeconfig.
	seen := access{conclusive: (isGrant || isKey) && g.OwnSeal == nil, confirmed: g.Clock.Now()}
	for pause := firstRenewal; await.Timer(ctx, g.Clock.NewTimer(pause).C()) == nil; {
		if pause = g.answers.prolong(reused, sandbox.UID); pause > 0 && !grant.Expired(g.Clock.Now()) {
			seen.confirmed = g.Clock.Now()
			continue
		}
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), renewTimeout) // client-go would log a cancellation as an error
		next, err := sandbox.Renew(limited)
		cancel()
		if grant.Expired(g.Clock.Now()) {
			return errRevoked
		}
		if lost := seen.update(err, g.Clock.Now()); lost != nil {
			return lost
		}
		pause = min(cmp.Or(next, holdInterval), holdInterval)
	}
	return nil
}

// access is what the touches of a hold have shown so far.
type access struct {
	conclusive bool // a 401 means that the credential was revoked
	// confirmed is when a touch last succeeded, and outage when one last got no answer.
	confirmed, outage time.Time
}

// update takes the error of a touch. It returns why the hold ends, or nil if it goes on.
func (a *access) update(err error, now time.Time) error {
	_, gone := errors.AsType[*sandboxclient.GoneError](err)
	switch {
	case err == nil, apierrors.IsUnauthorized(err) && !a.conclusive:
		a.confirmed = now
	case gone:
		return ErrGone
	case sandboxclient.IsTransient(err) && !apierrors.IsTooManyRequests(err):
		a.outage = now
	case apierrors.IsUnauthorized(err), apierrors.IsForbidden(err) && now.Sub(a.outage) > restartGrace:
		return errRevoked
	}
	if now.Sub(a.confirmed) >= renewals.OutageGrace {
		return errUnverified
	}
	return nil
}
