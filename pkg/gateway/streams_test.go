package gateway

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

var sandboxGrant = callertoken.Grant{
	Namespace: "team", Runtime: "agent", Session: "s", Handle: "shell/default", Claim: "claim", UID: "1", ToolPort: "mcp",
}

var sandboxToken = passingToken(sandboxGrant)

// passingToken returns a token that passes for genuine with the played API server.
func passingToken(grant callertoken.Grant) string {
	return strings.Replace(grant.Token(keys.Seal{}, callertoken.Holder{}), "."+keys.Seal{}.ID()+".", "."+goodToken+".", 1)
}

const connectStream, codeStream = "application/connect+json", "application/x-ndjson"

// envelope returns a message of a Connect stream.
func envelope(message string) string {
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))) + message
}

func streamsWorld(t *testing.T, serve http.HandlerFunc) *world {
	return newWorld(t, func(*mcp.Server) http.Handler { return serve })
}

func TestStream_ASandboxCannotSpeakForTheGateway(t *testing.T) {
	w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
		out.Header().Set("Set-Cookie", "forged=1")
		out.Header().Set(edge.ReasonHeader, "forged")
		if r.URL.Query().Has("redirect") {
			http.Redirect(out, r, "/forged", http.StatusTemporaryRedirect)
		}
		fmt.Fprint(out, "content")
	})
	said := w.send(http.MethodGet, "/files", "", "X-Access-Token", sandboxToken)
	assert.Regexp(t, `^200 .*Content-Security-Policy:\[sandbox\].* content$`, said)
	assert.NotContains(t, said, "forged")
	assert.Regexp(t, "^502 .*which is not passed on", w.send(http.MethodGet, "/files?redirect", "", "X-Access-Token", sandboxToken))
}

func TestStream_NamesTheSandboxAndItsTemplate_OnlyForE2BsSDKs(t *testing.T) {
	w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(out, "<%s|%s>", r.Header.Get("E2b-Sandbox-Id"), r.Header.Get("E2b-Template-Id"))
	})
	get := func(id string) string {
		return w.send(http.MethodGet, "/files", "",
			"X-Access-Token", sandboxToken, "E2b-Sandbox-Id", id, "E2b-Template-Id", "other")
	}
	assert.Contains(t, get("1"), "<1|shell>")
	assert.Contains(t, get(""), "<|>")
	assert.Regexp(t, "^401 ", get("2"))
}

// onBothWays runs a test with the gateway of a cluster, and with the plugin's, whose sandbox plays the proxy too.
func onBothWays(t *testing.T, serve http.HandlerFunc, test func(t *testing.T, w *world, token string)) {
	t.Run("directly", func(t *testing.T) { test(t, streamsWorld(t, serve), sandboxToken) })
	t.Run("by proxy", func(t *testing.T) {
		w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
			out.Header().Set("Content-Security-Policy", "sandbox")
			serve(out, r)
		})
		test(t, w, w.throughProxy())
	})
}

func TestStream_PassesBootIDAndUserBothWays(t *testing.T) {
	serve := func(out http.ResponseWriter, r *http.Request) {
		out.Header().Set("Omnia-Boot-Id", "new")
		out.WriteHeader(http.StatusGone)
		fmt.Fprint(out, r.URL.RawQuery)
	}
	onBothWays(t, serve, func(t *testing.T, w *world, token string) {
		for _, route := range []string{
			"GET /health", "POST " + run, "POST /process.Process/Start", "POST /filesystem.Filesystem/WatchDir",
			"GET /files", "POST /files", "GET /archive", "POST /archive", "POST /execute",
		} {
			method, path, _ := strings.Cut(route, " ")
			for _, said := range []string{
				w.send(method, path+"?bootID=old&username=ann", "", "X-Access-Token", token),
				w.send(method, path+"?bootID=old", "", "X-Access-Token", token, "Authorization", "Basic YW5uOg=="),
			} {
				assert.Regexp(t, `^410 .*Omnia-Boot-Id:\[new\].* bootID=old&username=ann$`, said, route)
				assert.NotContains(t, said, edge.ReasonHeader, route)
			}
		}
	})
}

func TestStream_ThatBreaksOff_IsNotTakenForWhole(t *testing.T) {
	serve := func(out http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(out, "a part")
		assert.NoError(t, http.NewResponseController(out).Flush())
		panic(http.ErrAbortHandler)
	}
	onBothWays(t, serve, func(t *testing.T, w *world, token string) {
		answer, err := w.open(http.MethodGet, "/files", "", "X-Access-Token", token)
		require.NoError(t, err)
		defer func() { _ = answer.Body.Close() }()
		_, err = io.ReadAll(answer.Body)
		assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
	})
}

// readWhileEnding reads a stream whose sandbox ends after it has sent this.
func readWhileEnding(t *testing.T, sent string, headers ...string) ([]byte, error) {
	w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
		out.Header().Set("Content-Type", connectStream)
		fmt.Fprint(out, sent)
		assert.NoError(t, http.NewResponseController(out).Flush())
		<-r.Context().Done()
	})
	headers = append(headers, "X-Access-Token", sandboxToken)
	answer, err := w.open(http.MethodPost, "/process.Process/Start", "", headers...)
	require.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()

	w.with(func() { w.refusals["touch"] = apierrors.NewNotFound(v1alpha1.Resource("sandboxclaims"), "claim") })
	require.Eventually(t, w.clock.HasWaiters, patience, time.Millisecond)
	w.clock.Step(time.Minute)
	return io.ReadAll(answer.Body)
}

func TestStream_WhoseSandboxEnds_IsNotTakenForWhole(t *testing.T) {
	_, err := readWhileEnding(t, envelope("{}"))
	assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
	_, err = readWhileEnding(t, envelope("{}")+"a part", "E2b-Sandbox-Id", "1")
	assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
}

func TestStream_WhoseSandboxEnds_SaysSoToE2BsSDKs(t *testing.T) {
	read, err := readWhileEnding(t, envelope("{}"), "E2b-Sandbox-Id", "1")
	require.NoError(t, err)
	assert.Regexp(t, `"code":"unavailable".*the sandbox was killed`, string(read))
	assert.NotContains(t, string(read), "was not found", "the SDKs would advise a longer timeout")
}

func TestUpload_RefusedBeforeItsEnd_ClosesTheConnection(t *testing.T) {
	w := streamsWorld(t, http.NotFound)
	w.refusals["acquire"] = apierrors.NewBadRequest("refused")
	endless, stop := io.Pipe()
	defer func() { _ = stop.Close() }()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, w.url+"/files", endless)
	require.NoError(t, err)
	request.Header.Set("X-Access-Token", sandboxToken)
	answer, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()
	assert.Equal(t, http.StatusBadRequest, answer.StatusCode)
	assert.True(t, answer.Close, "the rest of the body would be read as the next request")
}

func TestStream_WithAQueryThatCannotBeRead_IsRefused(t *testing.T) {
	w := streamsWorld(t, func(http.ResponseWriter, *http.Request) { t.Error("the sandbox got it without its path") })
	assert.Regexp(t, "^400 .*escape its values", w.send(http.MethodGet, "/archive?path=100%", "", "X-Access-Token", sandboxToken))
}

func TestStream_WhoseSandboxDies_EndsWithTheNotice_IfItIsBetweenMessages(t *testing.T) {
	message := envelope(`{"event": {}}`)
	for _, tt := range []struct {
		kind, sent string
		told       bool
	}{
		{connectStream, message + message, true},
		{connectStream, message + message[:3], false},
		{connectStream, message + message[:7], false},
		{codeStream, "{}\n", true},
		{codeStream, "{}\n{", false},
		{"text/plain", "a file\n", false},
	} {
		var w *world
		w = streamsWorld(t, func(out http.ResponseWriter, _ *http.Request) {
			out.Header().Set("Content-Type", tt.kind)
			fmt.Fprint(out, tt.sent)
			assert.NoError(t, http.NewResponseController(out).Flush())
			w.with(func() { w.disrupt(v1alpha1.ReasonEvicted) })
			panic(http.ErrAbortHandler)
		})
		answer, err := w.open(http.MethodPost, "/execute", "", "X-Access-Token", sandboxToken)
		require.NoError(t, err)
		body, err := io.ReadAll(answer.Body)
		require.NoError(t, answer.Body.Close())
		assert.Equal(t, tt.told, err == nil, "%q ends with %v", tt.sent, err)
		assert.Equal(t, tt.told, strings.Contains(string(body), evicted), "%q", body)
	}
}
