package mcpapi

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

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi/upstream"
)

const (
	maxBody = mcp.DefaultMaxRequestBodyBytes
	// maxLarge is how many bytes the large requests and answers in flight may have together. Each is copied several times.
	maxLarge = 96 << 20
	// decodedGrowth is how many times its size JSON may take when it is decoded.
	decodedGrowth = 50
	bodyTimeout   = time.Minute
)

var errTooLarge = apierrors.NewRequestEntityTooLargeError("send at most 4 MiB, and write a larger file in pieces with append")

// handler serves /mcp.
type handler struct {
	*Server
	callers  *edge.Callers
	mcp      http.Handler
	requests mcpserver.StatelessRequests
	// pieces, of upstream.SmallMessage bytes each, are shared by callers.
	pieces *fairshare.Limit[string]
}

type requestKey struct{}

// Register adds /mcp/{namespace}/{runtime}/{session}[/{sandbox}] to a mux.
func (s *Server) Register(mux *http.ServeMux, callers *edge.Callers) {
	server := s.server(func(ctx context.Context) *request { return ctx.Value(requestKey{}).(*request) })
	// The SDK's check of the Host header would refuse a mesh's proxy, which dials localhost. No web page has a token.
	options := &mcp.StreamableHTTPOptions{Stateless: true, DisableLocalhostProtection: true}
	h := &handler{
		Server: s, callers: callers, pieces: fairshare.New[string](maxLarge / upstream.SmallMessage),
		mcp: mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server }, options),
	}
	for _, end := range []string{"", "/{$}", "/{sandbox}", "/{sandbox}/{$}"} {
		mux.Handle("/mcp/{namespace}/{runtime}/{session}"+end, edge.Counted(h.ServeHTTP))
	}
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	out := newResponse(w)
	defer out.end()
	err := h.serve(out, r)
	if err == nil {
		return
	}
	if core.Classify(err).IsOutage() && r.Context().Err() == nil {
		klog.FromContext(r.Context()).Error(err, "The Kubernetes API did not answer")
	}
	refused := edge.Native.Explain(err)
	if refused.Status == http.StatusUnauthorized {
		out.Header().Set("WWW-Authenticate", "Bearer")
	}
	edge.SetRetryAfter(out, refused.Status)
	http.Error(out, refused.Message, refused.Status)
}

// serve answers a request, or returns why it is refused before MCP.
func (h *handler) serve(w *response, r *http.Request) error {
	connection := http.NewResponseController(w.ResponseWriter)
	_ = connection.SetReadDeadline(time.Now().Add(bodyTimeout))
	r, caller, admitted, err := h.callers.Admit(r, r.PathValue("namespace"), r.PathValue("runtime"))
	if err != nil {
		return err
	}
	defer admitted()
	route, err := edge.RouteOf(r)
	if err != nil {
		return err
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
	ctx := r.Context()
	if r.Header.Get(core.FilesHeader) != "" { // only our packages send it, and an agent gets a notice instead
		ctx = core.GuardFiles(ctx, r)
	}
	asked := &request{ctx: ctx, route: route, reserve: func(answer int) error { return memory.grow(size + answer) }}
	defer every(h.core.Clock, heartbeat, w.beat)()
	h.mcp.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), requestKey{}, asked)))
	return nil
}

func (h *handler) serveRelease(w http.ResponseWriter, r *http.Request, route core.Route) error {
	// With this header a client ends its MCP session, which some frameworks do after every tool call. The conversation goes on.
	if r.Header.Get(mcpserver.SessionHeader) == "" {
		if err := h.core.Release(r.Context(), route); err != nil {
			return err
		}
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func readBody(r *http.Request, reserve upstream.Reserve) ([]byte, error) {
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
		if err := reserve(body.Len()); err != nil {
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
			return edge.ErrBusy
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
