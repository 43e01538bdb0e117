package handlerchain

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	genericapiserver "k8s.io/apiserver/pkg/server"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// metered starts a server that reads each body, and returns a function that sends a text on a new connection.
func metered(t *testing.T) (send func(text string) net.Conn) {
	server := httptest.NewUnstartedServer(nil)
	server.Listener = NewHeaderMeter(server.Listener)
	server.Config.Handler = meterHeaders(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
	}), &genericapiserver.SecureServingInfo{Listener: server.Listener})
	server.Config.MaxHeaderValueCount = 16384 // as in the generic server
	server.StartTLS()
	waittest.CloseAtEnd(t, server)
	return func(text string) net.Conn {
		conn, err := tls.Dial("tcp", server.Listener.Addr().String(), &tls.Config{InsecureSkipVerify: true})
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		require.NoError(t, conn.SetDeadline(time.Now().Add(waittest.Patience)))
		fmt.Fprint(conn, text)
		return conn
	}
}

func statusOn(t *testing.T, conn net.Conn) int {
	t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	return response.StatusCode
}

const requestStart = "POST / HTTP/1.1\r\nHost: a\r\n"

func TestHeaderMeter_OnlyAFewLargeHeadersAreReadAtOnce(t *testing.T) {
	const sent, allowed = 10, maxLargeHeaders / 2 // for one address
	send, ended := metered(t), make(chan error, sent)
	for range sent {
		conn := send(requestStart + "A: " + strings.Repeat("a", 3*smallHeaderBytes))
		go func() {
			_, err := conn.Read(make([]byte, 1))
			ended <- err
		}()
	}
	for range sent - allowed {
		require.NotErrorIs(t, waittest.Receive(t, ended), os.ErrDeadlineExceeded)
	}
}

func TestHeaderMeter_BodiesAndUsersWithManyGroups_AreServed(t *testing.T) {
	send, body := metered(t), strings.Repeat("a", 4*smallHeaderBytes)
	groups := strings.Repeat("X-Remote-Group: a\r\n", 5000)
	var uploads []net.Conn
	for range 2 * maxLargeHeaders {
		conn := send(fmt.Sprintf("%s%sExpect: 100-continue\r\nContent-Length: %d\r\n\r\n", requestStart, groups, len(body)+1))
		require.Equal(t, http.StatusContinue, statusOn(t, conn))
		fmt.Fprint(conn, body)
		uploads = append(uploads, conn)
	}
	for _, conn := range uploads {
		fmt.Fprint(conn, "a")
		assert.Equal(t, http.StatusOK, statusOn(t, conn))
	}
}
