package servingcert

// cert-controller can also update an APIService's caBundle, but it replaces all of it with the current CA (injectCertToApiService). Requests to
// replicas that still serve a certificate of the previous CA would then fail.

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"k8s.io/client-go/util/cert"
)

// maxEarlierCAs limits the caBundle's size, however often the CA is replaced.
const maxEarlierCAs = 4

// bundle returns a caBundle that begins with the CA. If withEarlier is true, the other CAs of the existing caBundle follow, because replicas may
// still serve their certificates. alone says that there are none.
func bundle(existing, ca []byte, withEarlier bool, now time.Time) (pem []byte, alone bool, err error) {
	cas, err := cert.ParseCertsPEM(ca)
	if err != nil {
		return nil, false, fmt.Errorf("reading the CA: %w", err)
	}
	cas = cas[:1]
	if withEarlier {
		cas = append(cas, earlierCAs(existing, cas[0], now)...)
	}
	pem, err = cert.EncodeCertificates(cas...)
	if err != nil {
		return nil, false, fmt.Errorf("encoding the caBundle: %w", err)
	}
	return pem, len(cas) == 1, nil
}

// earlierCAs returns the CAs of a caBundle that are valid now, except for the current one. The latest is the first.
func earlierCAs(caBundle []byte, current *x509.Certificate, now time.Time) []*x509.Certificate {
	cas, err := cert.ParseCertsPEM(caBundle)
	if err != nil {
		return nil // it is empty, or something else wrote it
	}
	cas = slices.DeleteFunc(cas, func(ca *x509.Certificate) bool { return ca.Equal(current) || !now.Before(ca.NotAfter) })
	return cas[:min(len(cas), maxEarlierCAs)]
}

// isFirst says whether a caBundle begins with the CA.
func isFirst(caBundle, ca []byte) bool {
	cas, err := cert.ParseCertsPEM(caBundle)
	if err != nil {
		return false
	}
	current, err := cert.ParseCertsPEM(ca)
	return err == nil && cas[0].Equal(current[0])
}

// trusted says whether a client with this caBundle accepts the certificate.
func trusted(bundle, certificate []byte, now time.Time) bool {
	chain, err := cert.ParseCertsPEM(certificate)
	if err != nil {
		return false
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(bundle)
	_, err = chain[0].Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now})
	return err == nil
}
