package gateway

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
	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/preview"
)

// streamPatterns are the routes of the tool server's HTTP front that a sandbox's token opens. Its MCP, its variables and its tunnel are not among them.
var streamPatterns = []string{
	"POST /process.Process/{name}", "POST /filesystem.Filesystem/{name}", "GET /health", "GET /files", "POST /files", "GET /archive", "POST /archive",
	"POST /execute", "GET /contexts", "POST /contexts", "DELETE /contexts/{name}", "POST /contexts/{name}/restart",
}

var (
	plainName = regexp.MustCompile(`^[\w-]*$`)

	// Only these headers are passed on, so the sandbox sees no credential, and cannot speak for the gateway's origin.
	headersToSandbox   = []string{"Content-Type", "Content-Encoding", "Connect-Protocol-Version", "Connect-Timeout-Ms", "Keepalive-Ping-Interval"}
	headersFromSandbox = []string{"Content-Type", "Content-Length"}

	// connectCodes are the names that Connect RPC has for the statuses of refusals.
	connectCodes = map[int]string{
		http.StatusBadRequest: "invalid_argument", http.StatusUnauthorized: "unauthenticated", http.StatusForbidden: "permission_denied",
		http.StatusTooManyRequests: "resource_exhausted", http.StatusServiceUnavailable: "unavailable",
	}

	errTooManyStreams = apierrors.NewTooManyRequests("your namespace has reached its limit of open streams (half of --max-calls): close some", 1)
)

func (h *handler) addStreams(mux *http.ServeMux) {
	for _, pattern := range streamPatterns {
		mux.Handle(pattern, counted(func(w http.ResponseWriter, r *http.Request) {
			if err := h.serveStream(w, r); err != nil {
				status, refused := explainStream(err)
				var code any = status
				if name := connectCodes[status]; name != "" && strings.Contains(pattern, ".") {
					code = name
				}
				writeRefusal(w, status, code, refused)
			}
		}))
	}
}

// explainStream is explain, with the status and the words by which E2B's SDKs recognise a sandbox that does not run.
func explainStream(err error) (int, *refusal) {
	status, refused := explain(err)
	switch refused.reason {
	case v1alpha1.StatusReasonSandboxEnded, v1alpha1.StatusReasonSandboxFailed, metav1.StatusReasonNotFound:
		return http.StatusBadGateway, refuse(v1alpha1.StatusReasonSandboxEnded, "the sandbox was not found: it has ended")
	case v1alpha1.StatusReasonSuspended:
		return http.StatusBadGateway, refuse(refused.reason, "a running sandbox was not found: it is suspended (paused), and connecting to it resumes it")
	case metav1.StatusReasonUnauthorized:
		return status, refuse(refused.reason, "%v", errInvalidGrant)
	default:
		return status, refused
	}
}

// serveStream passes a request on to the HTTP front of the sandbox that its token opens.
func (h *handler) serveStream(w http.ResponseWriter, r *http.Request) error {
	token := cmp.Or(r.Header.Get(preview.AccessHeader), r.Header.Get(preview.TrafficHeader))
	grant, isGrant := callertoken.ReadGrant(token)
	switch id := r.Header.Get("E2b-Sandbox-Id"); {
	case token == "" && r.URL.Query().Has("signature"):
		return apierrors.NewBadRequest("signed URLs for files are not supported: use files.read and files.write")
	case !isGrant, grant.IsLink(), id != "" && id != callertoken.SandboxID(grant.UID):
		return errInvalidGrant
	case !plainName.MatchString(r.PathValue("name")):
		return apierrors.NewBadRequest("the path contains an invalid method or context name")
	}
	ctx, done, err := h.admitStream(w, r, h.reviews, token)
	if err != nil {
		return err
	}
	defer done()
	answer, err := h.sendWithGrant(ctx, grant, 0, requestToFront(r))
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode < http.StatusOK || answer.StatusCode/100 == 3 { // E2B's SDKs would follow a redirect with their token
		return refuse(ReasonInterrupted, "the sandbox answered with status %d, which is not passed on", answer.StatusCode)
	}
	copyAnswer(w, answer)
	return nil
}

// admitStream counts a request as a stream of the caller that a credential stands for. done ends that, and the context.
func (h *handler) admitStream(w http.ResponseWriter, r *http.Request, by *reviews, credential string) (_ context.Context, done func(), _ error) {
	caller, err := identify(r, by, credential)
	if err != nil {
		return nil, nil, err
	}
	if grant, _ := callertoken.ReadGrant(credential); grant.IsLink() {
		caller = visitorsOf(grant.Namespace)
	}
	if !h.streams.Take(caller) {
		return nil, nil, errTooManyStreams
	}
	bodyDone, err := paceBody(w, r)
	if err != nil {
		h.streams.Return(caller)
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(withToken(r.Context(), credential))
	return ctx, func() { cancel(); bodyDone(); h.streams.Return(caller) }, nil
}

func requestToFront(r *http.Request) *http.Request {
	query := r.URL.Query()
	if user, _, given := r.BasicAuth(); given { // the API server's proxy would drop the header
		query.Add("username", user)
	}
	return &http.Request{
		Method: r.Method, URL: &url.URL{Scheme: "http", Host: "sandbox", Path: r.URL.Path, RawQuery: query.Encode()},
		Header: only(r.Header, headersToSandbox), Body: r.Body, GetBody: r.GetBody, ContentLength: r.ContentLength,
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

// sendWithGrant sends a request to a sandbox's tool server, or with a port through its tunnel. The sandbox is in use until ctx ends, and the
// request is cancelled if the grant stops working before.
func (h *handler) sendWithGrant(ctx context.Context, grant callertoken.Grant, port int32, r *http.Request) (answer *http.Response, err error) {
	ctx, cut := context.WithCancel(ctx) // it also ends with its parent, after the answer has been read
	c := &call{Gateway: h.Gateway, request: &request{ctx: ctx, route: routeOfGrant(grant)}}
	err = c.withSandbox(ctx, func(sandbox *sandboxclient.Sandbox) (err error) {
		leave := h.holds.join(ctx, h.Clock, grant, sandbox, cut)
		transport := h.transports.get(transportKey{runOf(sandbox), port}, func() http.RoundTripper {
			if port == 0 {
				return h.Reach(sandbox, grant.ToolPort)
			}
			return throughTunnel(h.Reach(sandbox, grant.ToolPort), port)
		})
		if answer, err = roundTrip(ctx, transport, r); isNotSent(err) { // the next attempt may have to resume the sandbox
			leave()
		}
		return err
	})
	if err != nil {
		cut()
		return nil, err
	}
	if answer.StatusCode == http.StatusSwitchingProtocols { // the transport no longer watches the context
		body := answer.Body
		context.AfterFunc(ctx, func() { _ = body.Close() })
	}
	return answer, nil
}

// copyAnswer sends each piece on as soon as it has arrived.
func copyAnswer(w http.ResponseWriter, answer *http.Response) {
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
				return
			}
		}
		if errors.Is(err, io.EOF) {
			return
		}
		if connection.Flush() != nil || err != nil {
			panic(http.ErrAbortHandler) // so that the caller cannot take a part for the whole
		}
	}
}
