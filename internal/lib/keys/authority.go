package keys

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"sync"
	"time"
)

const (
	// validity is for how long before and after it is issued a host's certificate is valid. The clocks of nodes differ.
	validity = 48 * time.Hour
	// maxIssued is how many certificates are remembered. A wildcard stands for any number of hosts.
	maxIssued = 256
)

// Authority is a certificate authority that can vouch for some domains, and for no other name or address.
type Authority struct {
	Certificate *x509.Certificate
	Key         *ecdsa.PrivateKey

	mu     sync.Mutex
	issued map[string]*tls.Certificate
}

// NewAuthority gives the same certificate for the same arguments. It does not expire, because a sandbox trusts it for as long as it runs.
func NewAuthority(key *ecdsa.PrivateKey, name string, domains []string) (*Authority, error) {
	if len(domains) == 0 {
		return nil, errors.New("a certificate authority without domains would vouch for all")
	}
	return newAuthority(key, name, domains)
}

// NewAuthorityForAll returns an authority that may vouch for every DNS name, and for no address.
func NewAuthorityForAll(key *ecdsa.PrivateKey, name string) (*Authority, error) {
	return newAuthority(key, name, nil)
}

func newAuthority(key *ecdsa.PrivateKey, name string, domains []string) (*Authority, error) {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Omnia Sandboxes " + name},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		PermittedDNSDomains: domains,
		ExcludedIPRanges:    []*net.IPNet{{IP: net.IPv4zero.To4(), Mask: net.CIDRMask(0, 32)}, {IP: net.IPv6zero, Mask: net.CIDRMask(0, 128)}},
	}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key) // without randomness, the signature is that of RFC 6979
	if err != nil {
		return nil, fmt.Errorf("creating the certificate authority of %s: %w", name, err)
	}
	certificate, err := x509.ParseCertificate(der)
	return &Authority{Certificate: certificate, Key: key, issued: map[string]*tls.Certificate{}}, err
}

// PEM encodes a certificate.
func PEM(certificate *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw})
}

// Issue gives a serving certificate for a host, followed by the authority's own.
func (a *Authority) Issue(host string, now time.Time) (*tls.Certificate, error) {
	a.mu.Lock()
	known := a.issued[host]
	a.mu.Unlock()
	if known != nil && known.Leaf.NotAfter.Sub(now) > validity/2 {
		return known, nil
	}
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject: pkix.Name{Organization: []string{"Omnia Sandboxes"}}, DNSNames: []string{host}, NotBefore: now.Add(-validity), NotAfter: now.Add(validity),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}, a.Certificate, key.Public(), a.Key)
	out := &tls.Certificate{Certificate: [][]byte{der, a.Certificate.Raw}, PrivateKey: key}
	if err == nil {
		out.Leaf, err = x509.ParseCertificate(der)
	}
	if err != nil {
		return nil, fmt.Errorf("issuing a certificate for %s: %w", host, err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.issued) >= maxIssued {
		clear(a.issued)
	}
	a.issued[host] = out
	return out, nil
}
