package egress

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

func listing(id string, hosts ...string) func(*rules.Set) {
	return func(set *rules.Set) {
		listed := rules.ListedSource{Source: set.Sources[sandboxIP], ListID: id, Hosts: hosts}
		set.Listed = map[netip.Addr]rules.ListedSource{sandboxIP: listed}
		clear(set.Sources)
	}
}

func TestHostList_AllowsOnlyWhatAConnectionAllowsToo(t *testing.T) {
	inWorld(t, func(w *world) {
		w.allow(listing("1", files, "other.example.com"))
		assert.Regexp(w, "^403 HostNotListed: "+api, w.get("http://"+api))
		assert.Contains(w, w.get("https://"+api), "Forbidden")
		assert.Empty(w, rest(w.send(api, rawGet(api, ""))), "TLS without CONNECT")
		assert.Regexp(w, "^403 HostNotAllowed", w.get("http://other.example.com"))
		assert.Empty(w, w.dialled)
		assert.Regexp(w, "^200", w.get("https://"+files))
		assert.Regexp(w, `"claim":"claim".*"reason":"HostNotListed"`, w.audited())

		w.allow(listing("2", "*.example.com"))
		assert.Regexp(w, "^200", w.get("https://"+api))
		w.allow(listing("3"))
		assert.Regexp(w, "^403 HostNotListed", w.get("http://"+api))
	})
}

func TestHostList_ClosesConnectionsToTheHostsThatItDrops_BeforeUpdateReturns(t *testing.T) {
	for name, tt := range map[string]struct{ serverName, host, headers string }{
		"plain HTTP": {"", api, ""}, "TLS": {api, api, ""}, "a WebSocket": {api, api, upgrade},
		"passthrough": {files, files, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				const dropped = time.Minute + time.Second/2
				w.host = stream
				time.AfterFunc(dropped/2, func() { w.allow(listing("1", tt.host)) })
				time.AfterFunc(dropped, func() {
					w.allow(listing("2"))
					for c := range w.proxy.clients.Range {
						assert.Error(w, c.(*client).open.Err())
					}
				})
				began := time.Now()
				assert.Contains(w, rest(io.LimitReader(w.send(tt.serverName, rawGet(tt.host, tt.headers)), 1e4)), "tick")
				assert.Equal(w, dropped, time.Since(began))
				assert.Contains(w, w.audited(), `"reason":"Revoked"`)
			})
		})
	}
}

func TestConfirm_AnswersOnlyOnceTheAddressHasThatList(t *testing.T) {
	inWorld(t, func(w *world) {
		ask := func(query string) (int, time.Duration) {
			ctx, cancel := context.WithTimeout(w.Context(), time.Minute)
			defer cancel()
			response, began := httptest.NewRecorder(), time.Now()
			w.proxy.confirm(response, httptest.NewRequestWithContext(ctx, http.MethodGet, "/?"+query, nil))
			return response.Code, time.Since(began)
		}
		time.AfterFunc(time.Second, func() { w.allow(listing("1")) })
		time.AfterFunc(2*time.Second, func() { w.allow(listing("2")) })
		status, took := ask("address=10.1.0.1&list=2")
		assert.Equal(w, http.StatusNoContent, status)
		assert.Equal(w, 2*time.Second, took)
		for _, query := range []string{"address=10.1.0.1&list=1", "address=10.1.0.2&list=2", ""} {
			status, _ := ask(query)
			assert.Equal(w, http.StatusServiceUnavailable, status, query)
		}
	})
}
