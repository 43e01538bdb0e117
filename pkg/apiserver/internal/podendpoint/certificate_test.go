package podendpoint

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

func TestCertificate_IsForTheNameAskedFor_FromTheOldestSeal(t *testing.T) {
	const issuer = "server.system.svc"
	oldest := keys.Seal{1}
	e := &Endpoint{Config: Config{IssuerHost: issuer, Keys: func() keys.Ring { return keys.Ring{{2}, oldest} }}}
	pods := oldest.PodEndpointAuthority()
	for asked, authority := range map[string]*keys.Authority{issuer: oldest.IssuerAuthority(issuer), keys.PodEndpointHost: pods, "": pods, "other": pods} {
		served, err := e.certificate(&tls.ClientHelloInfo{ServerName: asked})
		require.NoError(t, err)
		roots := x509.NewCertPool()
		roots.AddCert(authority.Certificate)
		_, err = served.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: authority.Certificate.PermittedDNSDomains[0]})
		require.NoError(t, err, asked)
	}
}
