package podendpoint

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/test/bufconn"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

func TestStrangersFillThePort_AProxyKeepsItsConnection(t *testing.T) {
	inWorld(t, func(w *world) {
		const limit = 4
		port, server := bufconn.Listen(1<<16), &http.Server{Handler: w.handler()}
		go func() { _ = server.Serve(fairshare.Listener(port, limit, func(string) bool { return true })) }()
		defer func() { _ = server.Close() }()
		answers := func(conn net.Conn, header string) bool {
			fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: test\r\n%s\r\n", rules.AuthorityPath, header)
			answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
			return err == nil && answer.Body.Close() == nil
		}
		connect := func(header string) net.Conn {
			conn, err := port.Dial()
			require.NoError(w, err)
			require.True(w, answers(conn, header))
			return conn
		}
		const credential = "Authorization: Bearer " + ownToken + "\r\n"
		proxy, stranger := connect(credential), connect("")
		for range 2 * limit {
			connect("")
		}
		assert.False(w, answers(stranger, ""))
		assert.True(w, answers(proxy, credential))
	})
}
