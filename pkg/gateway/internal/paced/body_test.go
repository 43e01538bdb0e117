package paced

import (
	"io"
	"net"
	"net/http"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

type connection struct {
	http.ResponseWriter
	conn net.Conn
}

func (c connection) SetReadDeadline(at time.Time) error { return c.conn.SetReadDeadline(at) }

func TestBody_LastsWhileBytesArrive_AndEndsAtAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		receiver, sender := net.Pipe()
		body := NewBody(connection{conn: receiver}, &http.Request{Body: receiver}, 0)
		for minute := range time.Duration(30) {
			time.AfterFunc(minute*time.Minute, func() {
				assert.False(t, body.Stalled())
				_, _ = sender.Write([]byte("x"))
			})
		}

		received, err := io.ReadAll(body)

		assert.Len(t, received, 30)
		assert.ErrorIs(t, err, os.ErrDeadlineExceeded)
		assert.True(t, body.Stalled())
	})
}
