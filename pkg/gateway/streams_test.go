package gateway

import (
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

	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
)

// sandboxToken passes for genuine with the played API server.
var sandboxToken = strings.Replace(
	callertoken.Grant{Namespace: "team", Runtime: "agent", Session: "s", Handle: "shell/default", Claim: "claim",
		UID: "1", ToolPort: "mcp"}.Token(keys.Seal{}, callertoken.Holder{}),
	"."+keys.Seal{}.ID()+".", "."+goodToken+".", 1)

func streamsWorld(t *testing.T, serve http.HandlerFunc) *world {
	return newWorld(t, func(*mcp.Server) http.Handler { return serve })
}

func TestStream_ASandboxCannotSpeakForTheGateway(t *testing.T) {
	w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
		out.Header().Set("Set-Cookie", "forged=1")
		out.Header().Set(reasonHeader, "forged")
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

func TestStream_ThatBreaksOff_IsNotTakenForWhole(t *testing.T) {
	w := streamsWorld(t, func(out http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(out, "a part")
		assert.NoError(t, http.NewResponseController(out).Flush())
		panic(http.ErrAbortHandler)
	})
	answer, err := w.open(http.MethodGet, "/files", "", "X-Access-Token", sandboxToken)
	require.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()
	_, err = io.ReadAll(answer.Body)
	assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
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

func TestStream_EndsWhenItsTokenIsRevoked(t *testing.T) {
	ended := make(chan struct{})
	w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
		fmt.Fprint(out, "begun")
		assert.NoError(t, http.NewResponseController(out).Flush())
		<-r.Context().Done()
		close(ended)
	})
	answer, err := w.open(http.MethodGet, "/files", "", "X-Access-Token", sandboxToken)
	require.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()
	w.with(func() { w.refusals["touch"] = apierrors.NewUnauthorized("revoked") })
	assert.Eventually(t, func() bool {
		w.clock.Step(holdInterval)
		select {
		case <-ended:
			return true
		default:
			return false
		}
	}, patience, time.Millisecond)
}
