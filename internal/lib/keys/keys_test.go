package keys

import (
	"crypto/x509"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAuthority_IsTheSameAtEveryReplica_AndOnlyThere(t *testing.T) {
	assert.Equal(t, Seal{1}.PodEndpointAuthority().Certificate.Raw, Seal{1}.PodEndpointAuthority().Certificate.Raw)
	assert.False(t, Seal{1}.ProxyKey("a").Equal(Seal{1}.ProxyKey("b")) || Seal{1}.ProxyKey("a").Equal(Seal{2}.ProxyKey("a")))
	assert.Equal(t, "Ulac3gHkaHd/ZJC1ny4n67FQdKgYxTCxVD776+Uzbf0=", Fingerprint(&Seal{1}.ProxyKey("a").PublicKey), "running sandboxes must still trust their proxy after an upgrade")
}

func TestAuthority_VouchesOnlyForItsDomains_AndRenews(t *testing.T) {
	_, err := NewAuthority(Seal{}.ProxyKey("a"), "a", nil)
	require.Error(t, err)
	authority, err := NewAuthority(Seal{}.ProxyKey("a"), "a", []string{"example.com"})
	require.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AddCert(authority.Certificate)
	verify := func(host string, now time.Time) error {
		issued, err := authority.Issue(host, now)
		require.NoError(t, err)
		_, err = issued.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, CurrentTime: now})
		return err
	}
	require.NoError(t, errors.Join(verify("a.example.com", time.Now()), verify("a.example.com", time.Now().Add(2*validity))))
	require.ErrorContains(t, verify("example.org", time.Now()), "not permitted")
	for i := range maxIssued {
		require.NoError(t, verify(fmt.Sprint(i, ".example.com"), time.Now()))
	}
	assert.LessOrEqual(t, len(authority.issued), maxIssued)
}
