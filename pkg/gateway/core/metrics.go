package core

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/sandboxmetrics"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// Metrics returns a running sandbox's samples, oldest first. The last one is current, and without history it is the
// only one. It acquires nothing, so it neither counts as use nor resumes the sandbox.
func (a Runtime) Metrics(ctx context.Context, info *v1alpha1.SandboxInfo,
	history bool) ([]sandboxmetrics.Sample, error) {
	switch {
	case info.State == v1alpha1.StateSuspended:
		return nil, Refuse(v1alpha1.StatusReasonSuspended,
			"sandbox %s is suspended, and has no metrics: connect to it first, which resumes it", info.ClaimName)
	case info.State != v1alpha1.StateRunning:
		return nil, Refuse(ReasonNotReady, "sandbox %s is starting, and has no metrics yet: call again", info.ClaimName)
	case info.ToolPort == "":
		return nil, Refuse(v1alpha1.StatusReasonNoToolServer,
			"the class of sandbox %s has no toolServer, which metrics need: add it to the class", info.ClaimName)
	}
	samples, err := a.readMetrics(ctx, info, history)
	switch {
	case errors.Is(err, sandboxmetrics.ErrBusy):
		return nil, Refuse(metav1.StatusReasonTooManyRequests, "%v", err)
	case errors.Is(err, sandboxmetrics.ErrInvalid):
		return nil, Refuse(ReasonInterrupted, "%v", err)
	case IsNotSent(err), errors.As(err, new(*sandboxclient.GoneError)): // the next call finds out why
		return nil, Refuse(ReasonUnreachable, "sandbox %s is not accepting connections: call again", info.ClaimName)
	case err != nil:
		return nil, err
	}
	// A sandbox from a pool has samples from before its claim.
	last := len(samples) - 1
	earlier := slices.DeleteFunc(samples[:last], func(s sandboxmetrics.Sample) bool {
		return s.Time.Unix() < info.CreatedAt.Unix()
	})
	return append(earlier, samples[last]), nil
}

func (a Runtime) readMetrics(ctx context.Context, info *v1alpha1.SandboxInfo,
	history bool) ([]sandboxmetrics.Sample, error) {
	sandbox := sandboxclient.New(a.API, a.Route.Namespace).Found(a.Route.Runtime, info)
	err := a.retry(ctx, func() error {
		status, err := sandbox.Peek(ctx, false)
		sandbox.LastDisruption = status.LastDisruption // Reach refuses a sandbox that does not know it
		return err
	})
	if err != nil {
		return nil, err
	}
	transport := a.Reach(sandbox, info.ToolPort)
	defer closeIdle(transport)
	return sandboxmetrics.Read(ctx, promhttp.RoundTripperFunc(func(r *http.Request) (*http.Response, error) {
		return roundTrip(r.Context(), transport, r)
	}), history)
}
