package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"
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

	reasonCancelled metav1.StatusReason = "Cancelled"
)

// codeRefused is the JSON-RPC code of a refusal. It is outside of the range that JSON-RPC and MCP reserve.
const codeRefused = 1

// refusal is why a call was not answered, for a program and for a model.
type refusal struct {
	reason  metav1.StatusReason
	message string
}

func refuse(reason metav1.StatusReason, format string, args ...any) *refusal {
	return &refusal{reason, fmt.Sprintf(format, args...)}
}

func (r *refusal) Error() string { return string(r.reason) + ": " + r.message }

func refusalOf(err error) *refusal {
	if known, ok := errors.AsType[*refusal](err); ok {
		return known
	}
	if waiting, ok := errors.AsType[*sandboxclient.NotReadyError](err); ok {
		why := cmp.Or(waitsFor(waiting.Phase, waiting.Reason, waiting.Message), "the API server has not answered")
		if waiting.Last != nil {
			why += "; the last error was: " + waiting.Last.Error()
		}
		return refuse(ReasonNotReady, "the sandbox is not ready yet (%s); call again", why)
	}
	if _, ok := errors.AsType[*sandboxclient.MountChangedError](err); ok {
		return refuse(v1alpha1.StatusReasonDeclarationMismatch, "%v", err)
	}
	switch reason := apierrors.ReasonForError(err); {
	case errors.Is(err, context.Canceled):
		return refuse(reasonCancelled, "the call was cancelled before it was sent")
	case reason == metav1.StatusReasonUnauthorized:
		return refuse(reason, "the API server could not confirm your token: call again with a fresh one")
	default:
		return refuse(cmp.Or(reason, metav1.StatusReasonInternalError), "%v", err)
	}
}

// interrupted is the refusal of a call that was sent.
func interrupted(err error) *refusal {
	if refused, ok := errors.AsType[*refusal](err); ok {
		return refused
	}
	if isBroken(err) || errors.Is(err, errGone) {
		return refuse(ReasonInterrupted, "the sandbox ended while the tool ran, or its connection broke (%v); it may have run in part", err)
	}
	return refuse(ReasonInterrupted, "the tool returned no result (%v); it may have run in part", err)
}

// isBroken says whether a connection has ended.
func isBroken(err error) bool {
	_, ofNetwork := errors.AsType[*net.OpError](err)
	return ofNetwork || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

func waitsFor(phase v1alpha1.Phase, reason, message string) string {
	return strings.Join(slices.DeleteFunc([]string{string(phase), reason, message}, func(part string) bool { return part == "" }), ": ")
}

// asResult is for tools/call: frameworks show it to the model.
func (r *refusal) asResult() *toolResult {
	result := &toolResult{IsError: true}
	result.Meta = mcp.Meta{MetaReason: r.reason}
	result.addText(r.Error())
	return result
}

// asError is for tools/list.
func (r *refusal) asError() error {
	return &jsonrpc.Error{Code: codeRefused, Message: r.Error(), Data: fmt.Appendf(nil, `{"reason":%q}`, r.reason)}
}

// reasonHeader has the reason of the gateway's own refusal of a request that is not MCP. No sandbox can set it.
const reasonHeader = "Omnia-Reason"

// refusalStatuses are the HTTP statuses of the refusals that are not the API server's.
var refusalStatuses = map[metav1.StatusReason]int{
	ReasonNotReady: http.StatusServiceUnavailable, ReasonUnreachable: http.StatusServiceUnavailable, ReasonInterrupted: http.StatusBadGateway,
	metav1.StatusReasonForbidden: http.StatusForbidden, metav1.StatusReasonUnauthorized: http.StatusUnauthorized,
	metav1.StatusReasonTooManyRequests: http.StatusTooManyRequests,
	v1alpha1.StatusReasonSandboxEnded:  http.StatusGone, v1alpha1.StatusReasonPortUnreachable: http.StatusBadGateway,
}

// explain returns the HTTP status and the refusal for an error of a request that is not MCP.
func explain(err error) (int, *refusal) {
	_, waited := errors.AsType[*sandboxclient.NotReadyError](err)
	if ofServer, ok := errors.AsType[*apierrors.StatusError](err); ok && !waited {
		return int(ofServer.ErrStatus.Code), refuse(cmp.Or(ofServer.ErrStatus.Reason, metav1.StatusReasonInternalError), "%v", err)
	}
	refused := refusalOf(err)
	if refused.reason == metav1.StatusReasonInternalError {
		refused = refuse(ReasonNotReady, "the Kubernetes API is not responding: call again")
	}
	return cmp.Or(refusalStatuses[refused.reason], http.StatusConflict), refused
}

// writeRefusal answers in the form of E2B's errors, whose code is a status or the name that Connect has for it.
func writeRefusal(w http.ResponseWriter, status int, code any, refused *refusal) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set(reasonHeader, string(refused.reason))
	if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"code": code, "message": refused.message}) // the caller has gone
}
