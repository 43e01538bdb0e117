package edge

import (
	"cmp"
	"encoding/json"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

// ReasonHeader has the reason of the gateway's own refusal of a request that is not MCP. No sandbox can set it.
const ReasonHeader = "Omnia-Reason"

// Routes is a group of routes whose clients expect the same statuses.
type Routes int

const (
	// Native is /api, and what is refused before MCP. Its statuses hold unless the API server has given one.
	Native Routes = iota
	// Streams includes previews. E2B's SDKs recognise a sandbox that does not run by a 502.
	Streams
	// E2B is E2B's REST API. It differs where a status would mean something else to an SDK.
	E2B
)

// statuses is the only table from reasons to HTTP statuses. Where Streams or E2B has no entry, it answers as Native.
var statuses = map[metav1.StatusReason][E2B + 1]int{
	core.ReasonNotReady:                  {Native: http.StatusServiceUnavailable, E2B: http.StatusGatewayTimeout},
	core.ReasonUnreachable:               {Native: http.StatusServiceUnavailable},
	core.ReasonInterrupted:               {Native: http.StatusBadGateway},
	core.ReasonSnapshotFailed:            {Native: http.StatusInternalServerError},
	core.ReasonLost:                      {Native: http.StatusGone},
	core.ReasonCancelled:                 {E2B: http.StatusServiceUnavailable},
	metav1.StatusReasonUnauthorized:      {Native: http.StatusUnauthorized},
	metav1.StatusReasonForbidden:         {Native: http.StatusForbidden},
	metav1.StatusReasonTooManyRequests:   {Native: http.StatusTooManyRequests},
	metav1.StatusReasonNotFound:          {Streams: http.StatusBadGateway},
	v1alpha1.StatusReasonPortUnreachable: {Native: http.StatusBadGateway},
	v1alpha1.StatusReasonSandboxEnded: {
		Native: http.StatusGone, Streams: http.StatusBadGateway, E2B: http.StatusNotFound,
	},
	v1alpha1.StatusReasonSandboxFailed:  {Streams: http.StatusBadGateway, E2B: http.StatusInternalServerError},
	v1alpha1.StatusReasonResumeFailed:   {Streams: http.StatusBadGateway, E2B: http.StatusInternalServerError},
	v1alpha1.StatusReasonSuspended:      {Streams: http.StatusBadGateway},
	v1alpha1.StatusReasonMaxPerSession:  {E2B: http.StatusTooManyRequests},
	v1alpha1.StatusReasonMaxInstances:   {E2B: http.StatusTooManyRequests},
	v1alpha1.StatusReasonMaxSuspended:   {E2B: http.StatusTooManyRequests},
	v1alpha1.StatusReasonMaxSnapshots:   {E2B: http.StatusTooManyRequests},
	v1alpha1.StatusReasonUnknownSandbox: {E2B: http.StatusNotFound},
	v1alpha1.StatusReasonNoWorkspace:    {E2B: http.StatusBadRequest},
	v1alpha1.StatusReasonNotBound:       {E2B: http.StatusBadRequest},

	v1alpha1.StatusReasonSettingNotPermitted: {E2B: http.StatusBadRequest},
}

// Explain returns the refusal for an error, with the status that it has on these routes.
func (routes Routes) Explain(err error) core.Refusal {
	refused := *core.Classify(err)
	row := statuses[refused.Reason]
	switch {
	case refused.IsOutage():
		refused = *core.Refuse(core.ReasonNotReady, "the Kubernetes API is not responding: call again")
		refused.Status = http.StatusServiceUnavailable
	case routes != Native && row[routes] != 0:
		refused.Status = row[routes]
	case routes == E2B && refused.Status == http.StatusUnprocessableEntity:
		refused.Status = http.StatusBadRequest
	case refused.Status == 0:
		refused.Status = cmp.Or(row[Native], http.StatusConflict)
	}
	return refused
}

// WriteRefusal answers in the form of E2B's errors, whose code is a status or the name that Connect has for it.
func WriteRefusal(w http.ResponseWriter, code any, refused core.Refusal) {
	w.Header().Set(ReasonHeader, string(refused.Reason))
	if refused.FilesID != "" {
		w.Header().Set(core.FilesHeader, refused.FilesID)
	}
	SetRetryAfter(w, refused.Status)
	WriteJSON(w, refused.Status, map[string]any{"code": code, "message": refused.Message})
}

// SetRetryAfter tells a caller when to call again, if the status is one that passes.
func SetRetryAfter(w http.ResponseWriter, status int) {
	if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
}

// WriteJSON answers with a JSON body.
func WriteJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the caller has gone
}
