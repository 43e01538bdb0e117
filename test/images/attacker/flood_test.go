package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/test/images/attacker/flood"
)

func TestFlood_AnAPIServer_EachKindReachesIt(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // the handshakes that the end cuts off
	// The flood ends after a number of connections, not after a time, so that each kind has connected on any machine.
	// The slow kinds have 200 of these, which they open first, and idle connections have most of the others.
	const enough = 300
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var handshakes atomic.Int32
	server.TLS = &tls.Config{VerifyConnection: func(tls.ConnectionState) error {
		if handshakes.Add(1) == enough {
			stop()
		}
		return nil
	}}
	server.StartTLS()
	waittest.CloseAtEnd(t, server)
	var out bytes.Buffer
	require.NoError(t, floodServer(ctx, &out, []string{"-for", "1m", strings.TrimPrefix(server.URL, "https://")}))
	var results []flood.Result
	require.NoError(t, json.Unmarshal(out.Bytes(), &results))
	want := map[string]string{"idle connections": heldToTheEnd, "slow headers": heldToTheEnd, "slow bodies": heldToTheEnd}
	assert.Len(t, results, 6)
	for _, r := range results {
		answer, ok := want[r.Name]
		if !ok {
			answer = "401"
		}
		assert.Positive(t, r.Answers[answer], "%+v", r)
		assert.Len(t, r.Answers, 1, "%+v", r)
	}
}

func TestFlood_WithoutAnAddress_SaysHowToUseIt(t *testing.T) {
	require.ErrorContains(t, floodServer(t.Context(), &bytes.Buffer{}, nil), "usage: attacker flood")
}
