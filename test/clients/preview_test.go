package clients

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

// TestPython_Preview does what the page of devserver.py does in a browser. test-coding-agent opens it in Chromium.
func TestPython_Preview(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	program := ns.Command(ctx, inComputer+"python3 preview.py")
	program.Stderr = t.Output()
	stdout, err := program.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, program.Start())
	t.Cleanup(func() { _ = program.Wait() }) // ctx has ended by then
	output := bufio.NewReader(stdout)
	line, err := output.ReadString('\n')
	require.NoError(t, err)
	link, err := url.Parse(strings.TrimSpace(line))
	require.NoError(t, err)

	cookies, err := cookiejar.New(nil)
	require.NoError(t, err)
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, "127.0.0.1:"+link.Port())
	}
	browser := &http.Client{Transport: &http.Transport{DialContext: dial}, Jar: cookies, Timeout: harness.Patience}
	page, err := browser.Get(link.String())
	require.NoError(t, err)
	require.NoError(t, page.Body.Close())
	require.Equal(t, http.StatusOK, page.StatusCode)

	origin := "http://" + link.Host
	dialer := websocket.Dialer{NetDialContext: dial, Jar: cookies}
	socket, _, err := dialer.DialContext(ctx, "ws://"+link.Host, http.Header{"Origin": {origin}})
	require.NoError(t, err)
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	for range 2 {
		_, version, err := socket.ReadMessage()
		require.NoError(t, err)
		// After the second report the program stops the server, possibly before that has responded.
		if response, err := browser.Get(origin + "/saw?" + string(version)); err == nil {
			_ = response.Body.Close()
		}
	}

	rest, err := io.ReadAll(output)
	require.NoError(t, err)
	assert.Equal(t, "the page saw one\nthe page saw two\nwith the link's token: 200\nwithout a token: 401\n"+
		"stopped: True 137 502\n", string(rest))
}
