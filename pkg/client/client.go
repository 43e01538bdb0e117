// Package client acquires sandboxes, keeps them alive, snapshots and forks them, promotes their work and releases them.
// It uses the generated clientset, and repeats calls while a sandbox is not Bound, a server restarts, or a new address
// is not routed yet. It does not speak the protocol on a sandbox's ports, and does not retry a call that the server
// refused, unless a Handle can declare its mount again.
package client

import (
	"context"
	"errors"
	"net"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
)

const (
	// DefaultDeadline is how long Acquire waits for a sandbox in all.
	DefaultDeadline = 2*time.Minute + 45*time.Second
	// DefaultDialTimeout is how long Acquire waits for a bound sandbox to accept a connection.
	DefaultDialTimeout = 30 * time.Second

	dialAttemptTimeout = 2 * time.Second
	// callSlack is how much longer than its wait a call may take before it is cancelled and retried. Otherwise a connection to a server that
	// vanished could outlast the deadline.
	callSlack = 15 * time.Second
	// answerSlack is how long after the deadline the last call may still be answered. Its answer says why the sandbox is not ready.
	answerSlack = 2 * time.Second
)

// Dialer opens a connection, as net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Client acquires sandboxes in one namespace. New creates it.
type Client struct {
	claims   sandboxv1alpha1.SandboxClaimInterface
	versions sandboxv1alpha1.ProjectVersionInterface
	// These are asked only when they are needed, because a program's own fake clientset may lack them.
	snapshots sandboxv1alpha1.SandboxSnapshotsGetter
	builds    sandboxv1alpha1.SandboxBuildsGetter
	projects  sandboxv1alpha1.SandboxProjectsGetter
	// rest makes the calls that the generated methods cannot: with a header, or without retries. A fake clientset has none.
	rest      *rest.RESTClient
	namespace string

	// Deadline is how long Acquire, Snapshot, and each request for a promotion wait in all.
	Deadline time.Duration
	// DialTimeout is how long Acquire waits for a bound sandbox to accept a connection. If it is 0, Acquire opens none.
	DialTimeout time.Duration
	// Dialer opens these connections.
	Dialer Dialer
	Clock  clock.Clock

	callSlack time.Duration
}

// New returns a client for a namespace, with the default timeouts.
func New(clientset sandboxv1alpha1.SandboxV1alpha1Interface, namespace string) *Client {
	restClient, _ := clientset.RESTClient().(*rest.RESTClient)
	return &Client{
		claims: clientset.SandboxClaims(namespace), versions: clientset.ProjectVersions(namespace), rest: restClient, namespace: namespace,
		Deadline: DefaultDeadline, DialTimeout: DefaultDialTimeout, Dialer: &net.Dialer{Timeout: dialAttemptTimeout}, Clock: clock.RealClock{},
		snapshots: clientset, builds: clientset, projects: clientset, callSlack: callSlack,
	}
}

// Sandbox is a sandbox that can be used.
type Sandbox struct {
	// Namespace, Name and UID are the claim's.
	Namespace string    `json:"namespace"`
	Name      string    `json:"name"`
	UID       types.UID `json:"uid"`
	// Addresses maps a port's name to host:port.
	Addresses map[string]string `json:"addresses"`
	// Created is true if Acquire created the claim. It is false if the claim existed, or if the answer of the call that created it was lost.
	Created bool `json:"created"`
	// WokenAt is when the sandbox was last woken from a suspension, which ended its processes; zero if it never was.
	WokenAt time.Time `json:"wokenAt,omitzero"`
	// LastDisruption is the most recent loss of its processes or files; nil if there was none. If it is unreported, tell the agent, and call
	// ReportDisruption.
	LastDisruption *v1alpha1.Disruption `json:"lastDisruption,omitempty"`
	// Mount is what the sandbox mounts. It is nil for scratch.
	Mount *v1alpha1.SandboxMount `json:"mount,omitempty"`

	client           *Client
	handle           *Handle // nil unless Acquire has returned the Sandbox
	runtime, session string
	keepAlives       *keepAlives // the same for all copies of the Sandbox
}

// AcquireOption changes one call of Acquire.
type AcquireOption func(*acquireOptions)

type acquireOptions struct {
	ports    []string
	progress func(v1alpha1.SandboxAcquireStatus)
	interval time.Duration
	answered func(v1alpha1.SandboxAcquireStatus)
}

// WithPorts makes Acquire wait until each of these ports accepts a connection. Without it, one port of the sandbox is enough.
func WithPorts(names ...string) AcquireOption {
	return func(o *acquireOptions) { o.ports = append(o.ports, names...) }
}

// WithProgress makes Acquire call progress each time the server answers that the sandbox is not Bound yet. The answer's phase, reason and message say
// what it waits for. The server gives such an answer after up to v1alpha1.MaxWaitSeconds.
func WithProgress(progress func(v1alpha1.SandboxAcquireStatus)) AcquireOption {
	return func(o *acquireOptions) { o.progress = progress }
}

// WithProgressInterval makes the server answer after this time, in whole seconds, so that WithProgress hears sooner what the sandbox waits for.
func WithProgressInterval(interval time.Duration) AcquireOption {
	return func(o *acquireOptions) { o.interval = interval }
}

// WithAnswer makes Acquire call answered with the answer in which the sandbox is Bound.
func WithAnswer(answered func(v1alpha1.SandboxAcquireStatus)) AcquireOption {
	return func(o *acquireOptions) { o.answered = answered }
}

// pause is how long to wait after an answer that is not Bound. After each of many short waits, a full pause would delay the sandbox.
func (o *acquireOptions) pause(s v1alpha1.SandboxAcquireStatus, took time.Duration) time.Duration {
	return time.Duration(s.RetryAfterSeconds)*time.Second - min(took, o.interval)
}

// Acquire finds or creates the sandbox that spec describes, and returns when it can be used. It sets spec.WaitSeconds itself. It returns
//   - a NotReadyError when the client's or ctx's deadline passes
//   - an UnreachableError if the sandbox accepts no connection
//   - a MountChangedError if the claim was replaced by one with another mount role
//   - ctx's error if ctx is cancelled
//   - the server's own error if the server refuses; see the Is functions of v1alpha1
//
// A Bound sandbox may not listen on all its ports yet, because its readiness probe checks only one: the class's first, unless the class names
// another. Acquire returns when any port accepts a connection, because the sandbox's Service is routed then. If you need certain ports, use
// WithPorts. If the class has gatewayOnly, Acquire dials nothing.
//
// Acquire retries transient errors until the deadline: a connection that is refused or breaks, a status of 500 or above, a server that is full, a
// group that is not served. It retries a refusal by the cluster's authorizer for five seconds, because a kube-apiserver that has just started does
// not know the cluster's roles yet.
//
// To wait longer than the server lets a claim be Queued or Pending, set spec.KeepWaiting and raise Deadline.
//
// To declare a mount for a user, or to acquire a sandbox with a mount more than once, use a Handle.
func (c *Client) Acquire(ctx context.Context, spec v1alpha1.SandboxAcquireSpec, opts ...AcquireOption) (*Sandbox, error) {
	return c.Handle(spec, nil).Acquire(ctx, opts...)
}

// Acquire is Client.Acquire for the Handle's sandbox. It also returns the error of its Declare.
func (h *Handle) Acquire(ctx context.Context, opts ...AcquireOption) (*Sandbox, error) {
	c, call := h.client, h.newAcquisition()
	var options acquireOptions
	for _, opt := range opts {
		opt(&options)
	}
	began := c.Clock.Now()
	deadline := began.Add(c.timeout(ctx))
	log := klog.FromContext(ctx)
	delay := callBackoff
	last, retry := NotReadyError{}, retryPolicy{}
	var created bool // whether an earlier call has created the claim
	for {
		if err := call.declareIfNeeded(ctx); err != nil {
			return nil, err
		}
		sent := c.Clock.Now()
		remaining := deadline.Sub(sent)
		if remaining <= 0 {
			return nil, c.notReady(ctx, last, began)
		}
		answer, err := call.send(ctx, remaining, options.interval)
		var pause time.Duration
		switch {
		case ctx.Err() != nil:
			return nil, c.notReady(ctx, last, began)
		case err == nil && !call.accept(answer.Status.Mount):
			return nil, &MountChangedError{Claim: answer.Status.ClaimName, Had: roleOf(call.mount), Has: roleOf(answer.Status.Mount)}
		case err == nil && answer.Status.Phase == v1alpha1.PhaseBound:
			h.mount.Store(answer.Status.Mount.DeepCopy())
			if options.answered != nil {
				options.answered(answer.Status)
			}
			sandbox := c.sandbox(h.spec, answer.Status)
			sandbox.handle = h
			sandbox.Created = sandbox.Created || created
			sandbox.WokenAt = ptr.Deref(answer.Status.WokenAt, metav1.MicroTime{}).Time
			sandbox.LastDisruption = answer.Status.LastDisruption
			if err := c.waitReachable(ctx, sandbox, options.ports); err != nil {
				return nil, err
			}
			return sandbox, nil
		case err == nil:
			s := answer.Status
			created = created || s.Created
			last = NotReadyError{Claim: s.ClaimName, Phase: s.Phase, Reason: s.Reason, Message: s.Message}
			if options.progress != nil {
				options.progress(s)
			}
			delay, pause, retry = callBackoff, options.pause(s, c.Clock.Since(sent)), retryPolicy{}
			log.V(2).Info("Sandbox is not Bound yet; calling again", "claim", klog.KRef(c.namespace, s.ClaimName), "phase", s.Phase, "reason", s.Reason)
		case call.startOver(err):
			log.V(2).Info("Asking for the sandbox's mount again", "err", err)
		case retry.allows(err, c.Clock.Now()):
			last.Last = err
			pause = pauseAfter(err, &delay)
			log.V(2).Info("Acquire failed; retrying", "after", pause, "err", err)
		default:
			return nil, err
		}
		if c.wait(ctx, min(pause, deadline.Sub(c.Clock.Now()))) != nil {
			return nil, c.notReady(ctx, last, began)
		}
	}
}

// timeout is how long an acquire or a promotion waits. It ends a little before ctx does, so that the last call's answer still arrives.
func (c *Client) timeout(ctx context.Context) time.Duration {
	ends, ok := ctx.Deadline()
	if !ok {
		return c.Deadline
	}
	remaining := time.Until(ends)
	if remaining > 2*answerSlack {
		remaining -= answerSlack / 2
	}
	return min(c.Deadline, remaining)
}

// limitCall returns the waitSeconds and the timeout of one call, which waits for the remaining time or as long as one call may.
func (c *Client) limitCall(remaining time.Duration) (*int32, time.Duration) {
	// It is rounded up, because the server never withdraws the claim of a caller who asks to wait for 0 seconds.
	wait := min((remaining + time.Second - 1).Truncate(time.Second), v1alpha1.MaxWaitSeconds*time.Second)
	return ptr.To(int32(wait / time.Second)), min(wait+c.callSlack, remaining+answerSlack)
}

func (c *Client) sandbox(spec v1alpha1.SandboxAcquireSpec, s v1alpha1.SandboxAcquireStatus) *Sandbox {
	return &Sandbox{
		Namespace: c.namespace, Name: s.ClaimName, UID: s.ClaimUID, Addresses: s.Addresses, Created: s.Created, Mount: s.Mount,
		client: c, runtime: spec.AgentRuntime, session: spec.SessionID,
		keepAlives: &keepAlives{released: make(chan struct{}), touching: make(chan struct{}, 1)},
	}
}

// Found returns the Sandbox of a search result of this AgentRuntime. Unlike Acquire it makes no call, so the sandbox is
// neither used nor resumed, and has no Addresses.
func (c *Client) Found(runtime string, info *v1alpha1.SandboxInfo) *Sandbox {
	return c.sandbox(v1alpha1.SandboxAcquireSpec{AgentRuntime: runtime, SessionID: info.SessionID},
		v1alpha1.SandboxAcquireStatus{ClaimName: info.ClaimName, ClaimUID: info.ClaimUID})
}

// notReady returns ctx's error if ctx was cancelled, and otherwise last, because a deadline has passed.
func (c *Client) notReady(ctx context.Context, last NotReadyError, began time.Time) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	last.Waited = c.Clock.Since(began)
	return &last
}
