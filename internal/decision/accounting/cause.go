package accounting

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/jsonlog"
)

// Cause is why a claim ends. Its reason is one of the constants below, or a lifecycle.ExpiryCause.
type Cause struct{ Reason, Message string }

// Reasons for which a claim ends before it expires. docs/reference/telemetry.md describes them.
const (
	Released       = "Released"
	Deleted        = "Deleted"
	Withdrawn      = "Withdrawn"
	Replaced       = "Replaced"
	Failed         = "Failed"
	BuildEnded     = "BuildEnded"
	EnrolmentEnded = "EnrolmentEnded"
	Unknown        = "Unknown"
)

// Because returns a Cause. Its message continues the sentence "the claim ended, because".
func Because(reason, format string, args ...any) Cause {
	return Cause{Reason: reason, Message: jsonlog.Clip(fmt.Sprintf(format, args...), maxMessage)}
}

type causeKey struct{}

// WithCause returns the context with which to delete a claim for this cause.
func WithCause(ctx context.Context, cause Cause) context.Context {
	return context.WithValue(ctx, causeKey{}, cause)
}

// CauseOf returns what WithCause has set.
func CauseOf(ctx context.Context) (Cause, bool) {
	cause, found := ctx.Value(causeKey{}).(Cause)
	return cause, found
}

// causeHeader carries a Cause from a controller to the registry. Storing it in the claim would cost a write.
const causeHeader = "X-Omnia-Cause"

// SendCause wraps a client's transport, so that a request carries the Cause of its context.
func SendCause(next http.RoundTripper) http.RoundTripper { return causeSender{next} }

type causeSender struct{ next http.RoundTripper }

func (s causeSender) RoundTrip(r *http.Request) (*http.Response, error) {
	if cause, found := CauseOf(r.Context()); found {
		r = r.Clone(r.Context())
		r.Header.Set(causeHeader, url.Values{"reason": {cause.Reason}, "message": {cause.Message}}.Encode())
	}
	return s.next.RoundTrip(r)
}

// ReceiveCause adds the Cause that a request carries to a context. Call it only for the server's own requests.
func ReceiveCause(ctx context.Context, header http.Header) context.Context {
	text := header.Get(causeHeader)
	if text == "" {
		return ctx
	}
	sent, _ := url.ParseQuery(text) // SendCause has encoded it
	return WithCause(ctx, Cause{Reason: sent.Get("reason"), Message: sent.Get("message")})
}
