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
	_, queryErr := url.ParseQuery(r.URL.RawQuery)
	switch id := r.Header.Get("E2b-Sandbox-Id"); {
	case token == "" && r.URL.Query().Has("signature"):
		return apierrors.NewBadRequest("signed URLs for files are not supported: use files.read and files.write")
	case !isGrant, grant.IsLink(), grant.Renewal, id != "" && id != callertoken.SandboxID(grant.UID):
		return errInvalidGrant
	case !plainName.MatchString(r.PathValue("name")):
		return apierrors.NewBadRequest("the path contains an invalid method or context name")
	case queryErr != nil: // or a path that cannot be read would be taken for the default
		return apierrors.NewBadRequest("reading the query: " + queryErr.Error() + ": escape its values")
	}
	s, err := h.admitStream(w, r, h.reviews, token)
	if err != nil {
		return err
	}
	defer s.done()
	ctx, c := s.ctx, h.callWith(s.ctx, grant)
	answer, err := c.sendWithGrant(0, requestToFront(r), s.cut)
	if broken, ok := errors.AsType[*refusal](err); ok && broken.reason == ReasonInterrupted {
		return refuse(broken.reason, "%s", strings.TrimSpace(c.explainBreak(ctx)+" "+broken.message))
	}
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode < http.StatusOK || answer.StatusCode/100 == 3 { // E2B's SDKs would follow a redirect with their token
		return refuse(ReasonInterrupted, "the sandbox answered with status %d, which is not passed on", answer.StatusCode)
	}
	c.reportInStream(ctx, r, answer)
	copyAnswer(w, answer, func() string { return c.explainBreak(ctx) })
	return nil
}

// stream is a request that has been admitted.
type stream struct {
	ctx context.Context
	// cut ends ctx, and interrupts the reading of the request's body, for which a transport would otherwise wait.
	cut func()
	// done also stops counting the stream. The handler calls it before it returns.
	done func()
}

// admitStream counts a request as a stream of the caller that a credential stands for.
func (h *handler) admitStream(w http.ResponseWriter, r *http.Request, by *reviews, credential string) (*stream, error) {
	caller, err := identify(r, by, credential)
	if err != nil {
		return nil, err
	}
	if grant, _ := callertoken.ReadGrant(credential); grant.IsLink() {
		caller = visitorsOf(grant.Namespace)
	}
	if !h.streams.Take(caller) {
		return nil, errTooManyStreams
	}
	bodyDone, err := paceBody(w, r)
	if err != nil {
		h.streams.Return(caller)
		return nil, err
	}
	ctx, cancel := context.WithCancel(withToken(r.Context(), credential))
	cut := func() { cancel(); bodyDone() }
	return &stream{ctx: ctx, cut: cut, done: func() { cut(); h.streams.Return(caller) }}, nil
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

// callWith returns a call to the sandbox that a grant opens. ctx must end when its answer has been read.
func (h *handler) callWith(ctx context.Context, grant callertoken.Grant) *call {
	return &call{Gateway: h.Gateway, request: &request{ctx: ctx, route: routeOfGrant(grant)}}
}

// sendWithGrant sends a request to a sandbox's tool server, or with a port through its tunnel. The sandbox is in use
// until the call ends. If the grant stops working before, it calls cut.
func (c *call) sendWithGrant(port int32, r *http.Request, cut func()) (answer *http.Response, err error) {
	ctx, toolPort := c.ctx, c.route.grant.ToolPort
	err = c.withSandbox(ctx, func(sandbox *sandboxclient.Sandbox) (err error) {
		leave := c.hold(ctx, sandbox, func(error) { cut() })
		transport := c.transports.get(transportKey{runOf(sandbox), port}, func() http.RoundTripper {
			if port == 0 {
				return c.Reach(sandbox, toolPort)
			}
			return throughTunnel(c.Reach(sandbox, toolPort), port)
		})
		if answer, err = roundTrip(ctx, transport, r); isNotSent(err) { // the next attempt may have to resume the sandbox
			leave()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if answer.StatusCode == http.StatusSwitchingProtocols { // the transport no longer watches the context
		body := answer.Body
		context.AfterFunc(ctx, func() { _ = body.Close() })
	}
	return answer, nil
}

// copyAnswer sends each piece on as soon as it has arrived. If the sandbox's connection breaks, explain returns why, if it can.
func copyAnswer(w http.ResponseWriter, answer *http.Response, explain func() string) {
	header := w.Header()
	maps.Copy(header, only(answer.Header, headersFromSandbox))
	header.Set("Content-Type", cmp.Or(header.Get("Content-Type"), "application/octet-stream"))
	header.Set("Content-Security-Policy", "sandbox")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("X-Accel-Buffering", "no") // for an Ingress that is nginx
	w.WriteHeader(answer.StatusCode)
	out, connection, piece := pacedWriter{w}, http.NewResponseController(w), make([]byte, 32<<10)
	end := streamEnd{kind: header.Get("Content-Type")}
	for {
		n, err := answer.Body.Read(piece)
		if n > 0 {
			if _, err := out.Write(piece[:n]); err != nil {
				return
			}
			end.follow(piece[:n])
		}
		if errors.Is(err, io.EOF) {
			return
		}
		if connection.Flush() == nil && err == nil {
			continue
		}
		if isBroken(err) && end.isOpen() {
			if notice := explain(); notice != "" {
				_, _ = out.Write(end.failure(notice)) // the caller has gone
				return
			}
		}
		panic(http.ErrAbortHandler) // so that the caller cannot take a part for the whole
	}
}
