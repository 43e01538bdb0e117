package toolserver

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/memory"
)

const (
	patience = waittest.Patience
	tick     = 5 * time.Millisecond
)

var revisions = []string{"2025-03-26", "2025-06-18", "2025-11-25", "2026-07-28"}

// sandbox is a server behind a reverse proxy that sends another Host.
type sandbox struct {
	*server
	t   *testing.T
	url string
	// address is that of the server itself.
	address string
}

func newSandbox(t *testing.T, changes ...func(*server)) *sandbox {
	t.Helper()
	s, err := newServer(Options{Workdir: filepath.Join(t.TempDir(), "work")})
	require.NoError(t, err)
	s.saved = filesystem.NewSavedOutputs(filepath.Join(t.TempDir(), "saved"), DefaultMaxSaved, nil)
	s.memory = memory.NewWatch(fstest.MapFS{})
	s.runner.KernelKills = s.memory.KernelKills
	for _, change := range changes {
		change(s)
	}
	backend := httptest.NewServer(s.handler(t.Context()))
	waittest.CloseAtEnd(t, backend)
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: backend.Listener.Addr().String()})
		r.Out.Host = "sandbox.example"
	}}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Otherwise an early answer closes the body while the proxy reads its end, and the proxy breaks the call off.
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	waittest.CloseAtEnd(t, proxy)
	return &sandbox{server: s, t: t, url: proxy.URL + "/mcp", address: backend.Listener.Addr().String()}
}

func (s *sandbox) connect(revision string, options *mcp.ClientOptions) *mcp.ClientSession {
	s.t.Helper()
	session, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, options).
		Connect(s.t.Context(), &mcp.StreamableClientTransport{Endpoint: s.url}, &mcp.ClientSessionOptions{ProtocolVersion: revision})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = session.Close() })
	return session
}

func (s *sandbox) call(name string, in any) *mcp.CallToolResult {
	s.t.Helper()
	result, err := s.connect("", nil).CallTool(waittest.Context(s.t), &mcp.CallToolParams{Name: name, Arguments: in})
	require.NoError(s.t, err)
	return result
}

func textOf(result *mcp.CallToolResult) string { return result.Content[0].(*mcp.TextContent).Text }

func succeed[Out any](s *sandbox, name string, in any) (out Out) {
	s.t.Helper()
	result := s.call(name, in)
	require.False(s.t, result.IsError, textOf(result))
	require.NoError(s.t, json.Unmarshal([]byte(textOf(result)), &out))
	return out
}

func (s *sandbox) refusal(name string, in any) string {
	s.t.Helper()
	result := s.call(name, in)
	require.True(s.t, result.IsError, textOf(result))
	return textOf(result)
}

func (s *sandbox) sh(line string) string {
	s.t.Helper()
	result := succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: line})
	require.Zero(s.t, result.ExitCode, result.Stderr)
	return result.Stdout
}

func (s *sandbox) post(body string, header http.Header) (status int, answer string, _ http.Header) {
	s.t.Helper()
	response := s.open(body, header)
	data, err := io.ReadAll(response.Body)
	require.NoError(s.t, err)
	return response.StatusCode, string(data), response.Header
}

func (s *sandbox) open(body string, header http.Header) *http.Response {
	s.t.Helper()
	r, err := http.NewRequestWithContext(waittest.Context(s.t), http.MethodPost, s.url, strings.NewReader(body))
	require.NoError(s.t, err)
	r.Header = header
	response, err := http.DefaultClient.Do(r)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = response.Body.Close() })
	return response
}

// plainCall is a call of run_command with a progress token, as a client without an SDK sends it.
func plainCall(revision, line string) (string, http.Header) {
	meta, header := "", http.Header{"Mcp-Protocol-Version": {revision}}
	if revision >= "2026-07-28" {
		meta = `,"io.modelcontextprotocol/protocolVersion":"` + revision + `","io.modelcontextprotocol/clientCapabilities":{}`
		header.Set("Mcp-Method", "tools/call")
		header.Set("Mcp-Name", "run_command")
	}
	return `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"run_command","arguments":{"command":"` + line +
		`"},"_meta":{"progressToken":1` + meta + `}}}`, header
}

func TestOnePOST_WithoutInitialize_Answered(t *testing.T) {
	s := newSandbox(t)
	for _, revision := range append([]string{""}, revisions...) {
		status, answer, _ := s.post(plainCall(revision, "echo hello"))
		assert.Equal(t, http.StatusOK, status, revision)
		assert.Contains(t, answer, `"structuredContent":{"exit_code":0,"stderr":"","stdout":"hello\n","timed_out":false,"truncated":false}`, revision)
	}
}

func TestClient_OfEachRevision_SeesTheTools(t *testing.T) {
	s := newSandbox(t)
	for _, revision := range revisions {
		session := s.connect(revision, nil)
		assert.Equal(t, revision, session.InitializeResult().ProtocolVersion)
		var names []string
		for tool, err := range session.Tools(t.Context(), nil) {
			require.NoError(t, err)
			names = append(names, tool.Name)
		}
		assert.ElementsMatch(t, []string{"run_command", "read_file", "write_file", "edit_file", "list_files", "remove_file",
			"start_process", "check_process", "stop_process"}, slices.DeleteFunc(names, func(name string) bool { return name == "run_code" }))
		assert.NoError(t, session.Close())
	}
}

func TestRequest_FromAWebPage_Refused(t *testing.T) {
	s := newSandbox(t)
	body, _ := plainCall("", "touch ran")
	status, answer, _ := s.post(body, http.Header{"Origin": {"http://sandbox.example"}})
	assert.Equal(t, http.StatusForbidden, status)
	assert.Contains(t, answer, "without an Origin header")
	assert.NoFileExists(t, filepath.Join(s.files.Workdir, "ran"))
}

func TestRequest_TooLarge_Refused(t *testing.T) {
	status, answer, _ := newSandbox(t).post(strings.Repeat(" ", 4<<20+1), nil)
	assert.Equal(t, http.StatusRequestEntityTooLarge, status)
	assert.Contains(t, answer, "in pieces with append")
}

func TestCalls_TooMany_RefusedUntilOneEnds(t *testing.T) {
	s := newSandbox(t)
	var last *http.Response
	for range mcptools.MaxCalls {
		last = s.open(plainCall("", "echo begun; exec sleep 60"))
	}
	assert.Contains(t, s.refusal("list_files", mcptools.ListInput{}), "64 calls are running")
	require.NoError(t, last.Body.Close())
	assert.Eventually(t, func() bool { return !s.call("list_files", mcptools.ListInput{}).IsError }, patience, tick)
}

func TestRun_CannotStart_SaysWhatToDo(t *testing.T) {
	require.ErrorContains(t, Options{Addr: "127.0.0.1:0", Workdir: os.DevNull}.Run(t.Context()), "give --workdir a folder")
	taken := httptest.NewServer(nil)
	defer taken.Close()
	require.ErrorContains(t, Options{Addr: taken.Listener.Addr().String(), Workdir: t.TempDir()}.Run(t.Context()), "choose a free port")
}

func (s *sandbox) description(name string) string {
	s.t.Helper()
	listed, err := s.connect("", nil).ListTools(waittest.Context(s.t), nil)
	require.NoError(s.t, err)
	i := slices.IndexFunc(listed.Tools, func(tool *mcp.Tool) bool { return tool.Name == name })
	require.GreaterOrEqual(s.t, i, 0, name)
	return listed.Tools[i].Description
}
