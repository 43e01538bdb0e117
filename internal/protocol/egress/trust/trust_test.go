package trust

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

func TestFetch_TrustsOnlyWhatTheRightKeyHasSigned(t *testing.T) {
	proxy, private, inspected := keys.Seal{1}.PodEndpointAuthority(), keys.Seal{2}.PodEndpointAuthority(), keys.Seal{3}.PodEndpointAuthority()
	var offered strings.Builder
	require.NoError(t, Serve(&offered, proxy, []rules.Connection{
		{Passthrough: true, CABundle: string(keys.PEM(private.Certificate))}, {CABundle: string(keys.PEM(inspected.Certificate))},
	}))
	fetch := func(answer string, expected *keys.Authority) ([]*x509.Certificate, error) {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) }))
		defer server.Close()
		return Fetch(t.Context(), server.Listener.Addr().String(), keys.Fingerprint(&expected.Key.PublicKey))
	}
	_, err := fetch(offered.String(), private)
	require.ErrorContains(t, err, "the Secret sandbox-keys was lost: delete the Sandbox")
	_, err = fetch(strings.Replace(offered.String(), `"roots":"`, `"roots":"more\n`, 1), proxy)
	require.ErrorContains(t, err, "is not the one")
	_, err = fetch("UnknownSource: who?", proxy)
	require.ErrorContains(t, err, "UnknownSource: who?")

	got, err := fetch(offered.String(), proxy)
	require.NoError(t, err)
	require.Equal(t, []*x509.Certificate{proxy.Certificate, private.Certificate}, got)
	folder := t.TempDir()
	require.NoError(t, Write(folder, got))
	written, err := os.ReadFile(filepath.Join(folder, BundleFile))
	require.NoError(t, err)
	assert.Greater(t, bytes.Count(written, []byte("BEGIN")), 50, "with the public roots")
}
