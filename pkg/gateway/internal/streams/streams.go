// Package streams passes requests on to the HTTP front of a sandbox's tool server, and through its tunnel to previews.
// It copies bytes, and reads only as much of them as the notice of a loss and the log of calls need.
package streams

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// streamPatterns are the routes of the tool server's HTTP front that a sandbox's token opens. Its MCP, its variables and its tunnel are not among them.
var streamPatterns = []string{
	"POST /process.Process/{name}", "POST /filesystem.Filesystem/{name}", "GET /health", "GET /files", "POST /files", "GET /archive", "POST /archive",
	"POST /execute", "GET /contexts", "POST /contexts", "DELETE /contexts/{name}", "POST /contexts/{name}/restart",
}

// E2B's SDKs send the first header with every request. The tool server gets both, and sets E2B's variables from them.
const (
	e2bSandboxHeader  = "E2b-Sandbox-Id"
	e2bTemplateHeader = "E2b-Template-Id"
)

var (
	plainName = regexp.MustCompile(`^[\w-]*$`)

	// Only these headers are passed on, so the sandbox sees no credential, and cannot speak for the gateway's origin.
	headersToSandbox = []string{
		"Content-Type", "Content-Encoding", "Connect-Protocol-Version", "Connect-Timeout-Ms", "Keepalive-Ping-Interval",
	}
	headersFromSandbox = []string{"Content-Type", "Content-Length", "Omnia-Boot-Id"}

	// connectCodes are the names that Connect RPC has for the statuses of refusals.
	connectCodes = map[int]string{
		http.StatusBadRequest: "invalid_argument", http.StatusUnauthorized: "unauthenticated", http.StatusForbidden: "permission_denied",
		http.StatusTooManyRequests: "resource_exhausted", http.StatusServiceUnavailable: "unavailable",
	}

	errTooManyStreams = apierrors.NewTooManyRequests("your namespace has reached its limit of open streams (half of --max-calls): close some", 1)
)

// Handler serves streams and previews.
type Handler struct {
	*core.Gateway
	// callers verifies tokens, and visits looks up public previews.
	callers, visits *edge.Reviews
	// open counts streams, and held the memory of the log of calls.
	open, held *fairshare.Limit[string]
}

// New returns a Handler for maxOpen requests at once. One caller gets half of them at most.
func New(g *core.Gateway, callers *edge.Reviews, maxOpen int) *Handler {
	visits := edge.NewReviews(g.VerifyPublic, maxOpen)
	return &Handler{
		Gateway: g, callers: callers, visits: visits,
		open: fairshare.New[string](maxOpen), held: fairshare.New[string](maxHeldPieces),
	}
}

// Register adds the routes of streams to a mux. Previews have hosts of their own: see ServePreview.
func (h *Handler) Register(mux *http.ServeMux) {
	for _, pattern := range streamPatterns {
		mux.Handle(pattern, edge.Counted(func(w http.ResponseWriter, r *http.Request) {
			body := r.Body
			err := h.serveStream(w, r)
			if r.Header.Get("Expect") == "" { // or the read would ask for a body that is being refused
				drain(w, body, r.ContentLength)
			}
			if err != nil {
				refused := explain(err, core.ErrInvalidGrant)
				if refused.Reason == core.ReasonLost && r.Header.Get(e2bSandboxHeader) != "" {
					refuseE2B(w, r, refused)
					return
				}
				var code any = refused.Status
				if name := connectCodes[refused.Status]; name != "" && strings.Contains(pattern, ".") {
					code = name
				}
				edge.WriteRefusal(w, code, refused)
			}
		}))
	}
}

// explain returns the refusal for an error, in the words by which E2B's SDKs recognise a sandbox that does not run.
// A credential that is refused gets the message of unauthorized.
func explain(err, unauthorized error) core.Refusal {
	refused := edge.Streams.Explain(err)
	switch refused.Reason {
	case v1alpha1.StatusReasonSandboxEnded, v1alpha1.StatusReasonSandboxFailed, metav1.StatusReasonNotFound:
		refused.Reason = v1alpha1.StatusReasonSandboxEnded
		refused.Message = "the sandbox was not found: it has ended"
	case v1alpha1.StatusReasonSuspended:
		refused.Message = "a running sandbox was not found: it is suspended (paused), and connecting to it resumes it"
	case metav1.StatusReasonUnauthorized:
		refused.Message = unauthorized.Error()
	default:
	}
	return refused
}

// serveStream passes a request on to the HTTP front of the sandbox that its token opens.
func (h *Handler) serveStream(w http.ResponseWriter, r *http.Request) error {
	token := cmp.Or(r.Header.Get(preview.AccessHeader), r.Header.Get(preview.TrafficHeader))
	grant, isGrant := callertoken.ReadGrant(token)
	_, queryErr := url.ParseQuery(r.URL.RawQuery)
	if target, named := h.Previews.TargetOf(r.Host); named { // older SDKs name the sandbox only there
		r.Header.Set(e2bSandboxHeader, callertoken.SandboxID(target.UID))
	}
	switch id := r.Header.Get(e2bSandboxHeader); {
	case token == "" && r.URL.Query().Has("signature"):
		return apierrors.NewBadRequest("signed URLs for files are not supported: use files.read and files.write")
	case !isGrant, grant.IsLink(), grant.Renewal, grant.Files != "", id != "" && id != callertoken.SandboxID(grant.UID):
		return core.ErrInvalidGrant
	case !plainName.MatchString(r.PathValue("name")):
		return apierrors.NewBadRequest("the path contains an invalid method or context name")
	case queryErr != nil: // or a path that cannot be read would be taken for the default
		return apierrors.NewBadRequest("reading the query: " + queryErr.Error() + ": escape its values")
	}
	s, err := h.admitStream(w, r, h.callers, token)
	if err != nil {
		return err
	}
	defer s.done()
	return h.forward(w, r, s, h.NewCall(core.RouteOfGrant(grant)))
}

// forward sends an admitted request to its sandbox, and copies the answer.
func (h *Handler) forward(w http.ResponseWriter, r *http.Request, s *stream, c *core.Call) error {
	entry, described, err := h.describe(r, s.caller)
	c.Entry = entry
	record := func(err error) {
		described()
		c.Record(r.Context(), "stream", r.URL.Path, err)
	}
	var answer *http.Response
	if err == nil {
		answer, err = send(s, c, r)
	}
	if err != nil {
		record(err)
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	reportLoss(s.ctx, c, r, answer)
	end := &streamEnd{kind: answer.Header.Get("Content-Type")}
	if entry != nil {
		entry.NoteStatus(answer.StatusCode)
		end.onMessage = entry.NoteMessage
	}
	if err = copyAnswer(w, answer, end); err == nil {
		record(nil)
		if answer.StatusCode >= http.StatusBadRequest && http.NewResponseController(w).Flush() == nil {
			s.drainChunks(r)
		}
		return nil
	}
	record(core.Refuse(core.ReasonInterrupted, "%v", err))
	if core.IsBroken(err) && end.isOpen() {
		if notice := explainBreak(s.ctx, c); notice != "" {
			_, _ = pacedWriter{w}.Write(end.failure(notice)) // the caller has gone
			return nil
		}
	}
	// Also where no message can follow, because E2B's SDKs then ask /health what has happened.
	stopped := r.Header.Get(e2bSandboxHeader) != "" && c.HasStopped(core.WithToken(r.Context(), s.credential))
	if stopped && end.kind == connectStream && end.isOpen() {
		_, _ = pacedWriter{w}.Write(errorFrame("unavailable", stoppedMessage)) // the caller has gone
		return nil
	}
	panic(http.ErrAbortHandler) // so that the caller cannot take a part for the whole
}

// send returns the tool server's answer, if that may be passed on.
func send(s *stream, c *core.Call, r *http.Request) (*http.Response, error) {
	request := requestToFront(r, c.Route)
	ctx := s.ctx
	if assumesFiles(r) {
		ctx = core.GuardFiles(ctx, r)
	}
	answer, err := c.Send(ctx, 0, request, s.cut)
	if broken, ok := errors.AsType[*core.Refusal](err); ok && broken.Reason == core.ReasonInterrupted {
		return nil, core.Refuse(broken.Reason, "%s", strings.TrimSpace(explainBreak(s.ctx, c)+" "+broken.Message))
	}
	if err != nil {
		return nil, err
	}
	if status := answer.StatusCode; status < http.StatusOK || status/100 == 3 {
		_ = answer.Body.Close() // E2B's SDKs would follow a redirect with their token
		return nil, core.Refuse(core.ReasonInterrupted,
			"the sandbox answered with status %d, which is not passed on", status)
	}
	return answer, nil
}

// stream is a request that has been admitted.
type stream struct {
	ctx context.Context
	// caller is the name under which it shares the limits.
	caller, credential string
	// cut ends ctx, and interrupts the reading of the request's body, for which a transport would otherwise wait.
	cut func()
	// done also stops counting the stream. The handler calls it before it returns.
	done func()
}

// admitStream counts a request as a stream of the caller that a credential stands for.
func (h *Handler) admitStream(w http.ResponseWriter, r *http.Request, by *edge.Reviews, credential string) (*stream, error) {
	caller, err := by.Identify(r, credential)
	if err != nil {
		return nil, err
	}
	if grant, _ := callertoken.ReadGrant(credential); grant.IsLink() {
		caller = core.VisitorsOf(grant.Namespace)
	}
	if !h.open.Take(caller) {
		return nil, errTooManyStreams
	}
	bodyDone, err := h.paceBody(w, r)
	if err != nil {
		h.open.Return(caller)
		return nil, err
	}
	ctx, cancel := context.WithCancel(core.WithToken(r.Context(), credential))
	cut := func() { cancel(); bodyDone() }
	done := func() { cut(); h.open.Return(caller) }
	return &stream{ctx: ctx, caller: caller, credential: credential, cut: cut, done: done}, nil
}

func requestToFront(r *http.Request, route core.Route) *http.Request {
	query := r.URL.Query()
	if user, _, given := r.BasicAuth(); given { // the API server's proxy would drop the header
		query.Add("username", user)
	}
	header := only(r.Header, headersToSandbox)
	if id := r.Header.Get(e2bSandboxHeader); id != "" { // serveStream has compared it with the token
		header.Set(e2bSandboxHeader, id)
		header.Set(e2bTemplateHeader, route.Sandbox)
	}
	if r.Method == http.MethodPost && r.URL.Path == "/files" {
		for name, values := range r.Header {
			if strings.HasPrefix(name, "X-Metadata-") {
				header[name] = values
			}
		}
	}
	return &http.Request{
		Method: r.Method, URL: &url.URL{Scheme: "http", Host: "sandbox", Path: r.URL.Path, RawQuery: query.Encode()},
		Header: header, Body: r.Body, GetBody: r.GetBody, ContentLength: r.ContentLength,
	}
}

func only(header http.Header, names []string) http.Header {
	out := http.Header{}
	for _, name := range names {
		if value := header.Get(name); value != "" {
			out.Set(name, value)
		}
	}
	return out
}

// copyAnswer sends each piece on as soon as it has arrived. Its error means that the caller has only got a part.
func copyAnswer(w http.ResponseWriter, answer *http.Response, end *streamEnd) error {
	header := w.Header()
	maps.Copy(header, only(answer.Header, headersFromSandbox))
	header.Set("Content-Type", cmp.Or(header.Get("Content-Type"), "application/octet-stream"))
	header.Set("Content-Security-Policy", "sandbox")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("X-Accel-Buffering", "no") // for an Ingress that is nginx
	w.WriteHeader(answer.StatusCode)
	out, connection, piece := pacedWriter{w}, http.NewResponseController(w), make([]byte, 32<<10)
	for {
		n, err := answer.Body.Read(piece)
		if n > 0 {
			if _, err := out.Write(piece[:n]); err != nil {
				return err
			}
			end.follow(piece[:n])
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err := cmp.Or(err, connection.Flush()); err != nil {
			return err
		}
	}
}
