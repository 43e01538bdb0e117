package handlerchain

import (
	"crypto/subtle"
	"net/http"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

// markOwnRequests marks the requests of the server's controllers, which alone may write Sandboxes. It recognizes them by the loopback
// client's token, which this process generated and only it knows.
func markOwnRequests(next http.Handler, token string) http.Handler {
	own := []byte("Bearer " + token)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if token != "" && subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), own) == 1 {
			r = r.WithContext(accounting.ReceiveCause(access.ByServer(r.Context()), r.Header))
		}
		next.ServeHTTP(w, r)
	})
}
