package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

// SyncOption changes one call of Sync, Undo or Retry.
type SyncOption func(*promotion)

// WithSyncProgress calls progress each time the server answers that the promotion has not ended yet.
func WithSyncProgress(progress func(v1alpha1.SandboxSyncStatus)) SyncOption {
	return func(p *promotion) { p.progress = progress }
}

// AtMostOnce has Sync never repeat a call that may have begun a promotion, so that the version which it returns holds all changes.
func AtMostOnce() SyncOption { return func(p *promotion) { p.repeatable = false } }

// WithUID refuses the call unless the claim or the version that it names has this UID.
func WithUID(uid types.UID) SyncOption { return func(p *promotion) { p.spec.UID = uid } }

// Sync is Client.Sync for this sandbox, and never for a later one of the same name.
func (s *Sandbox) Sync(ctx context.Context, how v1alpha1.PromotionOptions, opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	return s.client.Sync(ctx, s.Name, how, append([]SyncOption{WithUID(s.UID)}, opts...)...)
}

// Sync promotes the work of a claim's sandbox into its project, or previews that, and waits for the end. Beside the last status it returns
//   - a PromotionError if the promotion was Refused or Failed
//   - an OutcomeUnknownError if it has begun, or may have, and its end was not seen; it wraps the cause, such as ctx's error
//   - any other error if it did not begin
//
// It retries transient errors as Acquire does. If an answer is lost, the changes may therefore be in the version before the one that it returns.
// With Expect it does not repeat a call that may have begun a promotion, because the second would be refused though the work is in the project.
func (c *Client) Sync(ctx context.Context, claim string, how v1alpha1.PromotionOptions, opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	return c.promote(ctx, promotion{resource: "sandboxclaims", name: claim, action: "sync", generated: c.claims.Sync, repeatable: how.Expect == ""}, how, opts)
}

// Undo takes a ProjectVersion back. It returns what Sync does, but never repeats a call that may have begun to change the project.
func (c *Client) Undo(ctx context.Context, version string, how v1alpha1.PromotionOptions, opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	return c.promote(ctx, promotion{resource: "projectversions", name: version, action: "undo", generated: c.versions.Undo}, how, opts)
}

// Retry promotes the work of a ProjectVersion that was Refused or Failed. It treats errors as Undo does.
func (c *Client) Retry(ctx context.Context, version string, how v1alpha1.PromotionOptions, opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	return c.promote(ctx, promotion{resource: "projectversions", name: version, action: "retry", generated: c.versions.Retry}, how, opts)
}

// promotion is one request for a ProjectVersion.
type promotion struct {
	resource, name, action string
	generated              func(context.Context, string, *v1alpha1.SandboxSync, metav1.CreateOptions) (*v1alpha1.SandboxSync, error)
	repeatable             bool // it does no harm to begin it twice
	progress               func(v1alpha1.SandboxSyncStatus)
	diff                   *diff.Diff // where WithDiff stores the diff
	exchange               *Exchange  // of a push or a pull, until it has been carried out

	spec         v1alpha1.SandboxSyncSpec
	status       v1alpha1.SandboxSyncStatus
	mayHaveBegun bool
	diffErr      error // why there is no diff yet
	exchangeErr  error
}

func (c *Client) promote(ctx context.Context, p promotion, how v1alpha1.PromotionOptions, opts []SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	if p.name == "" || len(rest.IsValidPathSegmentName(p.name)) > 0 { // client-go's error for it would be taken for a broken connection.
		return p.status, fmt.Errorf("%q is not a name: give one that kubectl get %s lists, without its kind", p.name, p.resource)
	}
	p.spec.PromotionOptions = how
	for _, opt := range opts {
		opt(&p)
	}
	err := c.follow(ctx, &p)
	switch s := p.status; {
	case err != nil && p.mayHaveBegun:
		err = &OutcomeUnknownError{Namespace: c.namespace, Version: s.Version, Err: err}
	case err == nil && s.Phase != v1alpha1.PromotionCompleted:
		err = &PromotionError{Version: s.Version, Phase: s.Phase, Reason: s.Reason, Message: s.Message}
		if s.Reason == v1alpha1.ReasonAbandoned && p.exchangeErr != nil { // The pod only saw the connection break.
			err = errors.Join(p.exchangeErr, err)
		}
	case err == nil:
		err = cmp.Or(p.exchangeErr, p.checkDiff())
	}
	return p.status, err
}

// follow calls until the promotion has ended.
func (c *Client) follow(ctx context.Context, p *promotion) error {
	deadline := c.Clock.Now().Add(c.timeout(ctx))
	delay, retry := callBackoff, retryPolicy{}
	last := errors.New("no call was made")
	for ctx.Err() == nil && c.Clock.Now().Before(deadline) {
		answer, err := c.promoteOnce(ctx, p, deadline.Sub(c.Clock.Now()))
		p.mayHaveBegun = p.mayHaveBegun || err == nil || !hadNoEffect(err)
		mayRepeat := !p.mayHaveBegun || p.repeatable || p.spec.Preview || p.spec.Version != ""
		var pause time.Duration
		switch {
		case err == nil:
			if p.spec.Version != "" { // The first call did not wait, so the second follows at once.
				pause = time.Duration(max(answer.Status.RetryAfterSeconds, 1)) * time.Second
			}
			p.status, p.spec.Version = answer.Status, answer.Status.Version
			if p.status.Phase.Ended() {
				return nil
			}
			if p.progress != nil {
				p.progress(p.status)
			}
			if p.awaitsDiff() {
				c.fetchDiff(ctx, p, deadline.Sub(c.Clock.Now()))
			}
			if p.exchange != nil {
				if err := c.carryOut(ctx, p); err != nil {
					return err
				}
				deadline = c.Clock.Now().Add(c.timeout(ctx)) // The transfer is limited by the server.
			}
			last = fmt.Errorf("it is %s (%s): %s", p.status.Phase, p.status.Reason, p.status.Message)
			delay, retry = callBackoff, retryPolicy{}
		case mayRepeat && retry.allows(err, c.Clock.Now()):
			last, pause = err, pauseAfter(err, &delay)
		default:
			return err
		}
		_ = c.wait(ctx, min(pause, deadline.Sub(c.Clock.Now())))
	}
	return fmt.Errorf("%w; %w", cmp.Or(ctx.Err(), context.DeadlineExceeded), last)
}

func (c *Client) promoteOnce(ctx context.Context, p *promotion, remaining time.Duration) (*v1alpha1.SandboxSync, error) {
	body, answer := &v1alpha1.SandboxSync{Spec: p.spec}, &v1alpha1.SandboxSync{}
	waitSeconds, timeout := c.limitCall(remaining)
	// The sooner the version's name is known, the sooner a broken call can be repeated. And a preview does not end before its diff is fetched.
	if p.spec.Version == "" || p.awaitsDiff() {
		*waitSeconds = 0
	}
	body.Spec.WaitSeconds = waitSeconds
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if c.rest == nil {
		return p.generated(ctx, p.name, body, metav1.CreateOptions{})
	}
	// The generated method repeats a call by itself after any status of 500 or above with Retry-After.
	return answer, c.rest.Post().Namespace(c.namespace).Resource(p.resource).Name(p.name).SubResource(p.action).
		MaxRetries(0).Body(body).Do(ctx).Into(answer)
}

// hadNoEffect says whether a call was refused or never sent. A 503 does not show that: the aggregator sends one for a connection that breaks.
func hadNoEffect(err error) bool {
	var answer apierrors.APIStatus
	if errors.As(err, &answer) {
		return answer.Status().Code < http.StatusInternalServerError
	}
	failed, ok := errors.AsType[*net.OpError](err)
	return ok && failed.Op == "dial" || tlsFailed(err)
}
