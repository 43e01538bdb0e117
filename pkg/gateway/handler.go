package gateway

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/pkg/fairshare"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/upstream"
	"github.com/altairalabs/omnia-sandboxes/pkg/stateless"
)

const (
	maxBody = mcp.DefaultMaxRequestBodyBytes
	// maxLarge is how many bytes the large requests and answers in flight may have together. Each is copied several times.
	maxLarge = 96 << 20
	// decodedGrowth is how many times its size JSON may take when it is decoded.
	decodedGrowth = 50
	bodyTimeout   = time.Minute
)

var (
	errBusy     = apierrors.NewTooManyRequests("your calls in flight are too many or too large: call again when one has finished", 1)
	errTooLarge = apierrors.NewRequestEntityTooLargeError("send at most 4 MiB, and write a larger file in pieces with append")
)

// handler serves the gateway's URLs.
type handler struct {
	*Gateway
	verifier *verifier
	// reviews verifies credentials, and visits looks up public previews.
	reviews, visits *reviews
	mcp             http.Handler
	requests        stateless.Requests
	// calls, streams and pieces, of upstream.SmallMessage bytes each, are shared by callers.
	calls, streams, pieces *fairshare.Limit[string]
}

type requestKey struct{}

// Handler serves /mcp/{namespace}/{runtime}/{session}[/{sandbox}], the API of our packages, E2B's routes, the streams of sandboxes, and previews.
// There may be maxCalls calls in flight, and as many streams. One caller gets half of each at most.
func (g *Gateway) Handler(authenticate Authenticate, maxCalls int) http.Handler {
	server := g.server(func(ctx context.Context) *request { return ctx.Value(requestKey{}).(*request) })
	// The SDK's check of the Host header would refuse a mesh's proxy, which dials localhost. No web page has a token.
	options := &mcp.StreamableHTTPOptions{Stateless: true, DisableLocalhostProtection: true}
	h := &handler{
		Gateway: g, mcp: mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server }, options),
		verifier: newVerifier(g, authenticate), calls: fairshare.New[string](maxCalls), streams: fairshare.New[string](maxCalls),
		pieces: fairshare.New[string](maxLarge / upstream.SmallMessage),
	}
	h.reviews = newReviews(h.verifier.verify, maxCalls)
	h.visits = newReviews(h.reviewVisit, maxCalls)
	mux := http.NewServeMux()
	for _, end := range []string{"", "/{$}", "/{sandbox}", "/{sandbox}/{$}"} {
		mux.Handle("/mcp/{namespace}/{runtime}/{session}"+end, h)
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "write the URL as /mcp/NAMESPACE/RUNTIME/SESSION/SANDBOX", http.StatusNotFound)
	})
	mux.HandleFunc("GET /{$}", serveRoot)
	h.addAPI(mux)
	h.addStreams(mux)
	api, previews := http.NewCrossOriginProtection().Handler(mux), counted(h.servePreview)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, isPreview := g.Previews.TargetOf(r.Host); isPreview {
			previews.ServeHTTP(w, r)
		} else {
			w.Header().Set("Cache-Control", "no-store") // a shared cache does not know that our headers are credentials
			api.ServeHTTP(w, r)
		}
	})
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	inFlight.Inc()
	defer inFlight.Dec()
	out := newResponse(w, h.Clock)
	defer out.end()
	err := h.serve(out, r)
	if err == nil {
		return
	}
	code, message := http.StatusServiceUnavailable, "the Kubernetes API is not responding: call again"
	if refused, ok := errors.AsType[*apierrors.StatusError](err); ok {
		code, message = int(refused.ErrStatus.Code), refused.Error()
	} else if r.Context().Err() == nil {
		klog.FromContext(r.Context()).Error(err, "The Kubernetes API did not answer")
	}
	switch code {
	case http.StatusUnauthorized:
		out.Header().Set("WWW-Authenticate", "Bearer")
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		out.Header().Set("Retry-After", "1")
	}
	http.Error(out, message, code)
}

// serve answers a request, or returns why it is refused before MCP.
func (h *handler) serve(w *response, r *http.Request) error {
	connection := http.NewResponseController(w.ResponseWriter)
	_ = connection.SetReadDeadline(time.Now().Add(bodyTimeout))
	r, caller, admitted, err := h.admit(r, r.PathValue("namespace"), r.PathValue("runtime"))
	if err != nil {
		return err
	}
	defer admitted()
	route, err := routeOf(r)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	if r.Method == http.MethodDelete {
		return h.serveRelease(w, r, route)
	}
	memory := &share{of: h.pieces, holder: caller}
	defer memory.giveBack()
	body, err := readBody(r, memory.grow)
	if err != nil {
		return err
	}
	size, err := memoryFor(body)
	if err := cmp.Or(err, memory.grow(size)); err != nil {
		return err
	}
	_ = connection.SetReadDeadline(time.Time{})
	r, done := h.requests.Begin(w, r, body)
	defer done()
	asked := &request{ctx: r.Context(), route: route, room: func(answer int) error { return memory.grow(size + answer) }}
	w.keepOpen()
	h.mcp.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), requestKey{}, asked)))
	return nil
}

func (h *handler) serveRelease(w http.ResponseWriter, r *http.Request, route Route) error {
	// With this header a client ends its MCP session, which some frameworks do after every tool call. The conversation goes on.
	if r.Header.Get(stateless.SessionHeader) == "" {
		if err := h.Release(r.Context(), route); err != nil {
			return err
		}
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func readBody(r *http.Request, room upstream.Room) ([]byte, error) {
	var body bytes.Buffer
	for {
		_, err := io.CopyN(&body, r.Body, upstream.SmallMessage)
		if body.Len() > maxBody {
			return nil, errTooLarge
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, apierrors.NewBadRequest(fmt.Sprintf("reading the body: %v: send it again", err))
		}
		if err := room(body.Len()); err != nil {
			return nil, err
		}
	}
	return body.Bytes(), nil
}

// memoryFor is how much a message may take once it is decoded. Only a tool's arguments may be large, because they alone are never decoded.
func memoryFor(body []byte) (int, error) {
	if bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) {
		return 0, apierrors.NewBadRequest("batches are not supported: send one message in each request")
	}
	var message struct {
		Method string `json:"method"`
		Params struct {
			Arguments json.RawMessage `json:"arguments"`
		} `json:"params"`
	}
	decoded := len(body)
	if utiljson.Unmarshal(body, &message) == nil && message.Method == "tools/call" { // It minds the case of keys, as the SDK does.
		decoded -= len(message.Params.Arguments)
	}
	if decoded > upstream.SmallMessage {
		return 0, apierrors.NewRequestEntityTooLargeError("send at most 64 KiB, not counting the arguments of a tool call")
	}
	return len(body) + decodedGrowth*decoded, nil
}

// share is the memory that one request has for large messages.
type share struct {
	of     *fairshare.Limit[string]
	holder string

	mu     sync.Mutex
	pieces int
	ended  bool
}

func (s *share) grow(size int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; !s.ended && s.pieces < size/upstream.SmallMessage; s.pieces++ {
		if !s.of.Take(s.holder) {
			return errBusy
		}
	}
	return nil
}

func (s *share) giveBack() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.ended = true; s.pieces > 0; s.pieces-- {
		s.of.Return(s.holder)
	}
}
