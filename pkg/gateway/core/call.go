package core

import (
	"cmp"
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/calllog"
)

// progressInterval is how often Call.Waiting hears what a sandbox waits for.
const progressInterval = 2 * time.Second

// connectBackoff is the delay between tries to reach a Bound sandbox. Step changes it, so each call uses a copy.
var connectBackoff = wait.Backoff{
	Duration: 20 * time.Millisecond, Factor: 2, Jitter: 0.2, Steps: 8, Cap: 2 * time.Second,
}

// The metrics of calls, for all gateways of this process.
var (
	Calls = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "sandbox_omnia_gateway_calls_total",
		Help: "Calls that needed a sandbox, by why they ended: Answered, Cancelled, or the reason of a refusal.",
	}, []string{"method", "reason"})
	CallDuration = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "sandbox_omnia_gateway_call_duration_seconds",
		Help:    "How long a call took, with the wait for its sandbox and the tool's own time.",
		Buckets: prometheus.ExponentialBuckets(0.0025, 3, 13),
	}, []string{"method"})
)

// Call is one request that needs a sandbox.
type Call struct {
	*Gateway
	Route Route
	// Waiting may be nil. Otherwise it hears what the sandbox waits for.
	Waiting func(v1alpha1.SandboxAcquireStatus)
	Loss    Loss
	// Entry is what Record completes and writes to Config.CallLog. It is nil for a call that is not logged.
	Entry *calllog.Entry

	began time.Time
	key   answerKey
	// acquired is where the call was last sent.
	acquired
}

// acquired is a sandbox, and the answer to its acquire.
type acquired struct {
	sandbox *sandboxclient.Sandbox
	status  v1alpha1.SandboxAcquireStatus
	// The request that got this answer was not sent before sent, and the answer arrived at received.
	sent, received time.Time
}

// reusableFor is how long after sent the server vouches for the answer.
func reusableFor(status v1alpha1.SandboxAcquireStatus) time.Duration {
	return time.Duration(status.ReusableForSeconds) * time.Second
}

// NewCall begins a call to the sandbox of a route.
func (g *Gateway) NewCall(route Route) *Call {
	return &Call{Gateway: g, Route: route, began: g.Clock.Now()}
}

// Do acquires the sandbox and calls send, until that returns anything but a NotSentError, or the wait is over. send
// returns nil if the sandbox has answered, even with an error of its own.
func (c *Call) Do(ctx context.Context, send func(*sandboxclient.Sandbox) error) error {
	deadline, delay := c.Clock.Now().Add(c.Wait), connectBackoff
	c.key = answerKeyOf(ctx, c.Route)
	try := func(kept *answer) error {
		err := send(c.sandbox)
		if err != nil {
			kept.discard() // the next call must find out what has happened
		}
		return err
	}
	// Only a new answer shows whether a loss has been reported meanwhile.
	if kept := c.answers.reuse(ctx, c.key); kept != nil && filesOfAcquire(kept.status).unknownLoss(ctx) == "" {
		c.acquired = kept.acquired
		c.Loss.note(false, kept.sandbox.Mount, kept.sandbox.LastDisruption)
		if err := try(kept); !IsNotSent(err) {
			return err
		}
	}
	for {
		got, err := c.acquire(ctx, c.Route.AcquireSpec(), deadline.Sub(c.Clock.Now()))
		if err != nil {
			return err
		}
		sandbox := got.sandbox
		// The server may have checked the caller only before a wait.
		if c.Clock.Since(got.sent) > max(holdInterval, reusableFor(got.status)) {
			if _, err := sandbox.Peek(ctx, false); apierrors.IsUnauthorized(err) || apierrors.IsForbidden(err) {
				return err
			}
		}
		c.acquired = got
		if err := c.refuseIfLost(ctx, c.Route.Namespace, filesOfAcquire(got.status)); err != nil {
			return err
		}
		if err = try(c.answers.keep(ctx, c.key, got)); !IsNotSent(err) {
			return err
		}
		pause := delay.Step()
		if !c.Clock.Now().Add(2 * pause).Before(deadline) {
			return Refuse(ReasonUnreachable, "sandbox %s is not accepting connections (%v); "+
				"call again, or see kubectl sandbox why %[1]s -n %[3]s", sandbox.Name, err, sandbox.Namespace)
		}
		if c.Waiting != nil {
			c.Waiting(v1alpha1.SandboxAcquireStatus{Phase: v1alpha1.PhaseBound, Message: "connecting to the sandbox"})
		}
		if await.Timer(ctx, c.Clock.After(pause)) != nil {
			return ctx.Err()
		}
	}
}

// acquire returns the server's last answer even if it fails.
func (c *Call) acquire(ctx context.Context, spec v1alpha1.SandboxAcquireSpec, timeout time.Duration) (acquired, error) {
	helper := sandboxclient.New(c.API, c.Route.Namespace)
	helper.Deadline, helper.DialTimeout, helper.Clock = timeout, 0, c.Clock
	var status v1alpha1.SandboxAcquireStatus
	sent := c.Clock.Now()
	options := []sandboxclient.AcquireOption{
		sandboxclient.WithAnswer(func(s v1alpha1.SandboxAcquireStatus) { status = s }),
		sandboxclient.WithProgress(func(s v1alpha1.SandboxAcquireStatus) {
			sent = c.Clock.Now() // another request follows
			c.Loss.note(s.Created, s.Mount, s.LastDisruption)
			if c.Waiting != nil {
				c.Waiting(s)
			}
		}),
	}
	if c.Waiting != nil {
		options = append(options, sandboxclient.WithProgressInterval(progressInterval))
	}
	sandbox, err := helper.Handle(spec, c.Route.declare()).Acquire(ctx, options...)
	if apierrors.ReasonForError(err) == v1alpha1.StatusReasonDelegationRefused {
		// A client with fixed headers still declares when its delegation token has expired. A sandbox that has the
		// mount already needs none.
		spec.MustExist = true
		if found, again := helper.Acquire(ctx, spec, options...); again == nil && c.Route.declares(found.Mount) {
			sandbox, err = found, nil
		}
	}
	if err == nil {
		c.Loss.note(sandbox.Created, sandbox.Mount, sandbox.LastDisruption)
	}
	return acquired{sandbox, status, sent, c.Clock.Now()}, err
}

// Record counts and logs a call that has ended. err is nil if the sandbox has answered.
func (c *Call) Record(ctx context.Context, method, tool string, err error) {
	reason := metav1.StatusReason("Answered")
	if err != nil && ctx.Err() != nil {
		reason = ReasonCancelled
	} else if err != nil {
		reason = Classify(err).Reason
	}
	took := c.Clock.Since(c.began)
	Calls.WithLabelValues(method, string(reason)).Inc()
	CallDuration.WithLabelValues(method).Observe(took.Seconds())
	klog.FromContext(ctx).V(2).Info("Call has ended", "agentRuntime", klog.KRef(c.Route.Namespace, c.Route.Runtime),
		"session", c.Route.Session, "handle", c.Route.Handle(), "method", method, "tool", tool,
		"reason", reason, "took", took)
	if c.Entry == nil {
		return
	}
	if err == nil {
		reason = ""
	}
	c.identify(c.Entry, took)
	c.Entry.Complete(string(reason))
	c.calls.Write(c.Entry)
}

// identify adds to an entry who has called which sandbox, and when. Only the API server can say who that is, because
// the gateway cannot read a key or a sandbox's token.
func (c *Call) identify(e *calllog.Entry, took time.Duration) {
	e.Time = c.began.UTC()
	e.Milliseconds = float64(took.Microseconds()) / 1000
	e.Caller = c.status.Caller
	e.Key = c.status.CallerKey
	e.Namespace = c.Route.Namespace
	e.Runtime = c.Route.Runtime
	e.Session = c.Route.Session
	e.Handle = c.Route.Handle()
	e.Claim = cmp.Or(c.status.ClaimName, c.Route.grant.Claim)
	e.UID = cmp.Or(c.status.ClaimUID, c.Route.grant.UID)
}
