package poduse

import (
	"crypto/ed25519"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var serverKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

type container struct {
	*httptest.Server
	t        *testing.T
	executed atomic.Int32
}

func newContainer(t *testing.T, report Report) *container {
	c := &container{t: t}
	guard, err := NewGuard(fmt.Sprintf("%x", serverKey.Public()), func(Order) Report {
		c.executed.Add(1)
		return report
	})
	require.NoError(t, err)
	c.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "served", r.Header.Get("Mark"))
	}))
	guard.Protect(c.Config)
	c.Start()
	t.Cleanup(c.Close)
	return c
}

func (c *container) order(key ed25519.PrivateKey, order Order, due error) (Report, error) {
	return Send(c.t.Context(), c.Listener.Addr().String(), key, order, func() error { return due })
}

func (c *container) get(id, path string) string {
	request, err := http.NewRequestWithContext(WithID(c.t.Context(), id), http.MethodGet, c.URL+path, nil)
	require.NoError(c.t, err)
	request.Header.Set("Mark", ", with headers")
	response, err := (&http.Transport{DialContext: Presenting((&net.Dialer{}).DialContext)}).RoundTrip(request)
	if err != nil {
		return err.Error()
	}
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

func TestGuard_ServesOnlyTheIDOfItsOrder(t *testing.T) {
	c := newContainer(t, Report{})
	assert.Equal(t, ErrRefused.Error(), c.get("own", "/"), "before the order")
	_, err := c.order(serverKey, Order{ID: "own"}, nil)
	require.NoError(t, err)
	assert.Equal(t, "served, with headers", c.get("own", "/"))
	assert.Equal(t, ErrRefused.Error(), c.get("earlier", "/"))
	assert.Contains(t, c.get("", "/"), "serves only its current claim")
	assert.Equal(t, "served", c.get("", "/healthz"))
}

func TestGuard_ExecutesOnce_AndNeverServesAnotherUse(t *testing.T) {
	c := newContainer(t, Report{Original: "files"})
	for _, id := range []string{"first", "repeated"} {
		report, err := c.order(serverKey, Order{Number: 1, ID: id}, nil)
		require.NoError(t, err)
		assert.Equal(t, Report{Original: "files"}, report)
	}
	report, err := c.order(serverKey, Order{Number: 2, ID: "next"}, nil)
	require.NoError(t, err)
	assert.Contains(t, report.Failure, "another claim")
	assert.EqualValues(t, 1, c.executed.Load())
	assert.Equal(t, ErrRefused.Error(), c.get("next", "/"))
	assert.Equal(t, "served, with headers", c.get("repeated", "/"))
}

func TestGuard_AfterAFailedCleaning_ServesNobody(t *testing.T) {
	c := newContainer(t, Report{Failure: "dirty"})
	report, err := c.order(serverKey, Order{ID: "own"}, nil)
	require.NoError(t, err)
	assert.Equal(t, "dirty", report.Failure)
	assert.Equal(t, ErrRefused.Error(), c.get("own", "/"))
}

func TestOrder_ForgedReplayedOrOutdated_IsNotExecuted(t *testing.T) {
	c := newContainer(t, Report{})
	_, otherKey, _ := ed25519.GenerateKey(nil)
	_, err := c.order(otherKey, Order{ID: "forged"}, nil)
	require.ErrorContains(t, err, "403")
	_, err = c.order(serverKey, Order{ID: "outdated"}, assert.AnError)
	require.ErrorIs(t, err, assert.AnError)

	earlier := []byte(`{"nonce": "of an earlier container", "id": "replayed"}`)
	conn, err := net.Dial("tcp", c.Listener.Addr().String())
	require.NoError(t, err)
	header := http.Header{signatureHeader: {hex.EncodeToString(ed25519.Sign(serverKey, earlier))}}
	response, _, err := exchange(t.Context(), conn, http.MethodPut, header, earlier)
	require.NoError(t, err)
	assert.Equal(t, http.StatusForbidden, response.StatusCode)
	assert.Zero(t, c.executed.Load())
}
