package egress

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRequest_WithTooManyFields_IsRefusedBeforeItsEnd(t *testing.T) {
	for _, serverName := range []string{"", api} {
		inWorld(t, func(w *world) {
			unfinished := "GET /a HTTP/1.1\r\nHost: " + api + "\r\n" + strings.Repeat("a:\r\n", 1000)
			assert.Regexp(w, "(?s)^HTTP/1.1 431 .*more than 256 header fields", rest(w.send(serverName, unfinished)))
		})
	}
}

func TestResponse_WithTooManyFields_SaysSo(t *testing.T) {
	for _, headers := range []string{"", upgrade} { // the second makes the proxy speak HTTP/1.1
		inWorld(t, func(w *world) {
			w.host = func(out http.ResponseWriter, _ *http.Request) { out.Header()["A"] = make([]string, 1000) }
			assert.Regexp(w, "(?s)^HTTP/1.1 502 .*InvalidResponse: the host's response has more than 256 header fields",
				rest(w.send(api, rawGet(api, headers))))
		})
	}
}

// eager sends CONNECT together with its first write, and skips the response.
type eager struct {
	net.Conn
	connect string
	from    *bufio.Reader
}

func (c *eager) Write(data []byte) (int, error) {
	_, err := io.WriteString(c.Conn, c.connect+string(data))
	c.connect = ""
	return len(data), err
}

func (c *eager) Read(into []byte) (int, error) {
	if c.from == nil {
		c.from = bufio.NewReader(c.Conn)
		if _, err := http.ReadResponse(c.from, nil); err != nil {
			return 0, err
		}
	}
	return c.from.Read(into)
}

func TestConnect_AnEarlyClientHelloWithManyLineFeeds_ArrivesWhole(t *testing.T) {
	inWorld(t, func(w *world) {
		raw := &eager{Conn: w.send("", ""), connect: "CONNECT " + api + ":443 HTTP/1.1\r\n\r\n"}
		protocols := []string{strings.Repeat("\n", 200), "http/1.1"}
		conn := tls.Client(raw, &tls.Config{ServerName: api, RootCAs: w.roots, NextProtos: protocols})
		require.NoError(w, conn.Handshake())
		fmt.Fprint(conn, rawGet(api, ""))
		assert.Regexp(w, "^HTTP/1.1 200", rest(conn))
	})
}
