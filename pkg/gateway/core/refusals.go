package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// Why a call was not answered, beside the reasons of the API server.
const (
	// ReasonNotReady says that the sandbox was not Bound in time. The tool has not run.
	ReasonNotReady metav1.StatusReason = "NotReady"
	// ReasonUnreachable says that the sandbox accepted no connection in time. The tool has not run.
	ReasonUnreachable metav1.StatusReason = "Unreachable"
	// ReasonNoMCPServer says that what listens in the sandbox began no MCP session. The tool has not run.
	ReasonNoMCPServer metav1.StatusReason = "NoMCPServer"
	// ReasonInterrupted says that the call was sent, and no result came. The tool may have run, wholly or in part.
	ReasonInterrupted metav1.StatusReason = "Interrupted"
	// ReasonPreviewsDisabled says that the gateway has no domain for previews.
	ReasonPreviewsDisabled metav1.StatusReason = "PreviewsDisabled"
	// ReasonSnapshotFailed says that a snapshot ended in the phase Failed. The sandbox is unchanged.
	ReasonSnapshotFailed metav1.StatusReason = "SnapshotFailed"
	// ReasonLost says that the sandbox has lost files which the caller assumes. The call has not run.
	ReasonLost metav1.StatusReason = "Lost"
	// ReasonCancelled says that the caller has gone, or has lost its access.
	ReasonCancelled metav1.StatusReason = "Cancelled"
)

// Refusal is why a request was not served, for a program and for a model.
type Refusal struct {
	Reason  metav1.StatusReason
	Message string
	// Status is the code of the API server's Status. It is zero if the reason is the gateway's own.
	Status int
	// FilesID is the value of FilesHeader, if the reason is ReasonLost.
	FilesID string
}

// Refuse returns a refusal of the gateway's own.
func Refuse(reason metav1.StatusReason, format string, args ...any) *Refusal {
	return &Refusal{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

func (r *Refusal) Error() string { return string(r.Reason) + ": " + r.Message }

// IsOutage reports whether the API server has not answered. The message may then name its address.
func (r *Refusal) IsOutage() bool {
	return r.Reason == metav1.StatusReasonInternalError && r.Status == 0
}

// Classify returns the refusal that an error stands for. All adapters answer errors by its result.
func Classify(err error) *Refusal {
	if known, ok := errors.AsType[*Refusal](err); ok {
		return known
	}
	if waiting, ok := errors.AsType[*sandboxclient.NotReadyError](err); ok {
		return Refuse(ReasonNotReady, "the sandbox is not ready yet (%s); call again", whyNotReady(waiting))
	}
	if _, ok := errors.AsType[*sandboxclient.MountChangedError](err); ok {
		return Refuse(v1alpha1.StatusReasonDeclarationMismatch, "%v", err)
	}
	if errors.Is(err, context.Canceled) {
		return Refuse(ReasonCancelled, "the call was cancelled before it was sent")
	}
	refused := Refuse(cmp.Or(apierrors.ReasonForError(err), metav1.StatusReasonInternalError), "%v", err)
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok {
		refused.Status = int(status.ErrStatus.Code)
	}
	return refused
}

func whyNotReady(waiting *sandboxclient.NotReadyError) string {
	why := WaitsFor(waiting.Phase, waiting.Reason, waiting.Message)
	switch {
	case why == "" && waiting.Claim != "":
		why = "its claim has just been created"
	case why == "" && apierrors.IsTooManyRequests(waiting.Last): // the queue is full
		return waiting.Last.Error()
	case why == "":
		why = "the API server has not answered"
	}
	if waiting.Last != nil {
		why += "; the last error was: " + waiting.Last.Error()
	}
	return why
}

// NotSentError says that the sandbox cannot have begun a request, so that it is safe to send again.
type NotSentError struct{ Err error }

func (e NotSentError) Error() string { return e.Err.Error() }

// IsNotSent reports whether an error is a NotSentError.
func IsNotSent(err error) bool { return errors.As(err, new(NotSentError)) }

// IsRefusal reports whether an error has been classified already.
func IsRefusal(err error) bool { return errors.As(err, new(*Refusal)) }

// IsBroken reports whether a connection has ended.
func IsBroken(err error) bool {
	return errors.As(err, new(*net.OpError)) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// WaitsFor describes what a claim waits for.
func WaitsFor(phase v1alpha1.Phase, reason, message string) string {
	parts := []string{string(phase), reason, message}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ": ")
}
