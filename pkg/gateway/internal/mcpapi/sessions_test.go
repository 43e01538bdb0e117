package mcpapi

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi/upstream"
)

func TestSessions_NamespaceAtItsLimit_LosesAnIdleSession_AndNoBusyOne(t *testing.T) {
	server := mcp.NewServer(&mcp.Implementation{Name: "sandbox"}, nil)
	sandbox := httptest.NewServer(mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server }, nil))
	waittest.CloseAtEnd(t, sandbox)
	all := newSessions(clock.RealClock{})
	defer all.close()
	all.slots = fairshare.New[string](1)
	use := func(path string) (done func(), _ error) {
		_, done, err := all.use(t.Context(), sessionKey{path: path}, func() (*upstream.Session, error) {
			at := &url.URL{Scheme: "http", Host: sandbox.Listener.Addr().String(), Path: path}
			return upstream.Open(t.Context(), upstream.Endpoint{Transport: &http.Transport{}, URL: at}, nil)
		})
		return done, err
	}

	done, err := use("/idle")
	require.NoError(t, err)
	done()
	done, err = use("/busy")
	require.NoError(t, err)
	defer done()
	onlyOne := func() bool { return len(slices.Collect(server.Sessions())) == 1 }
	require.Eventually(t, onlyOne, waittest.Patience, time.Millisecond)
	_, err = use("/idle")
	assert.ErrorContains(t, err, "too many sessions")
}
