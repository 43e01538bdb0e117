package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
)

const (
	// noSuchResource is the start of client-go's message for a 404 without a metav1.Status. The aggregator sends one while the group is not served.
	noSuchResource = "the server could not find the requested resource"
	// notYetReady is the end of an admission plugin's message while it does not know the cluster's policies or webhooks.
	notYetReady = "not yet ready to handle request"
	// authorizerGrace is how long a refusal by the authorizer is retried.
	authorizerGrace = 5 * time.Second
)

// authorizerMessage matches only the authorizer's message that the caller may not use a subresource at all. The server refuses single claims,
// runtimes and limits in other words.
var authorizerMessage = regexp.MustCompile(`cannot create resource ` +
	`"(sandboxclaims|projectversions|sandboxsnapshots|sandboxbuilds)/[a-z]+" ` +
	`in API group "` + regexp.QuoteMeta(v1alpha1.SchemeGroupVersion.Group) + `"`)

// The delays between calls, touches and dials that fail. Step changes a Backoff, so each loop uses a copy.
var (
	callBackoff  = wait.Backoff{Duration: 100 * time.Millisecond, Factor: 2, Jitter: 0.2, Steps: 6, Cap: 5 * time.Second}
	touchBackoff = wait.Backoff{Duration: time.Second, Factor: 2, Jitter: 0.2, Steps: 6, Cap: 30 * time.Second}
	dialBackoff  = wait.Backoff{Duration: 10 * time.Millisecond, Factor: 1.5, Steps: 10, Cap: 500 * time.Millisecond}
)

// suspensionBackoff has the delays between two questions about a suspension.
var suspensionBackoff = wait.Backoff{Duration: 25 * time.Millisecond, Factor: 1.5, Steps: 10, Cap: time.Second}

// retryPolicy retries transient errors, and refusals by the authorizer for authorizerGrace: a kube-apiserver that has just started does not know the
// cluster's roles yet, and refuses what it allows a second later.
type retryPolicy struct{ refusedSince time.Time }

// allows says whether a call that failed now may be retried.
func (p *retryPolicy) allows(err error, now time.Time) bool {
	if !authorizerRefused(err) {
		p.refusedSince = time.Time{}
		return IsTransient(err)
	}
	if p.refusedSince.IsZero() {
		p.refusedSince = now
	}
	return now.Sub(p.refusedSince) < authorizerGrace
}

func authorizerRefused(err error) bool {
	return apierrors.IsForbidden(err) && authorizerMessage.MatchString(err.Error())
}

// pauseAfter is how long to wait after a failed call: the delay's next step, or longer if the server says so.
func pauseAfter(err error, delay *wait.Backoff) time.Duration {
	pause := delay.Step()
	if seconds, ok := apierrors.SuggestsClientDelay(err); ok {
		pause = max(pause, time.Duration(seconds)*time.Second)
	}
	return pause
}

// IsTransient reports whether a failed call to the API server may succeed when it is retried. A status below 500 is a
// refusal unless it is listed here, even if a proxy sent it. An error without a status is a connection's, and is
// transient unless it is about TLS: transports have too many such errors to list.
func IsTransient(err error) bool {
	var answer apierrors.APIStatus
	if !errors.As(err, &answer) {
		return !tlsFailed(err)
	}
	status := answer.Status()
	switch {
	case status.Reason == v1alpha1.StatusReasonMountNotFound, status.Reason == v1alpha1.StatusReasonMaxPromotions,
		status.Reason == v1alpha1.StatusReasonSnapshotNotFound:
		return false // The cases below would take these refusals by their codes.
	case apierrors.IsTooManyRequests(err), apierrors.IsServerTimeout(err), apierrors.IsTimeout(err):
		return true
	case apierrors.IsNotFound(err):
		// The 404 of a missing object names the object. Without a name, the group is not served at the moment.
		return status.Details == nil || status.Details.Name == "" || strings.HasPrefix(status.Message, noSuchResource)
	case apierrors.IsForbidden(err):
		return strings.HasSuffix(status.Message, notYetReady)
	}
	return status.Code >= http.StatusInternalServerError
}

// tlsFailed says whether one side does not trust the other's certificate, or the server does not speak TLS.
func tlsFailed(err error) bool {
	var (
		unverified *tls.CertificateVerificationError
		refused    tls.AlertError
		notTLS     tls.RecordHeaderError
	)
	return errors.As(err, &unverified) || errors.As(err, &refused) || errors.As(err, &notTLS)
}

// cleanupTimeout limits a call that removes what a failed or cancelled call has left.
const cleanupTimeout = 10 * time.Second

// wait returns ctx's error if ctx ends first.
func (c *Client) wait(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	return await.Timer(ctx, c.Clock.After(d))
}

// retry repeats a call after the errors that Acquire retries, until the deadline.
func (c *Client) retry(ctx context.Context, deadline time.Time, call func(context.Context) error) error {
	delay := callBackoff
	var policy retryPolicy
	for {
		_, timeout := c.limitCall(max(deadline.Sub(c.Clock.Now()), 0))
		limited, cancel := context.WithTimeout(ctx, timeout)
		err := call(limited)
		cancel()
		now := c.Clock.Now()
		if err == nil || !policy.allows(err, now) {
			return err
		}
		if c.wait(ctx, min(pauseAfter(err, &delay), deadline.Sub(now))) != nil || !c.Clock.Now().Before(deadline) {
			return fmt.Errorf("%w; the last call failed: %w", cmp.Or(ctx.Err(), context.DeadlineExceeded), err)
		}
	}
}
