// Package keys derives the server's certificate authorities from its own keys, so that every replica has the same, and none is stored in a tenant's
// namespace. It also seals browser sessions, and says which key signs session tokens when. It reads nothing: keystore has the Secret.
package keys

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
)

// SealSize is how many bytes a Seal has.
const SealSize = 32

// Seal is a secret from which other keys are derived.
type Seal [SealSize]byte

// Ring has the server's seals, the newest first. It is never empty.
type Ring []Seal

// Newest is the seal for all that is new.
func (r Ring) Newest() Seal { return r[0] }

// Derive gives 32 bytes that tell nothing about the seal, nor about those for another purpose.
func (s Seal) Derive(purpose string) []byte {
	return must(hkdf.Key(sha256.New, s[:], nil, purpose, sha256.Size))
}

// ProxyKey is the key of an egress proxy's certificate authority.
func (s Seal) ProxyKey(proxy string) *ecdsa.PrivateKey { return s.key("egress proxy " + proxy) }

// ControlSecret is what the server shows to the tool server of a Sandbox's pod, to shorten its wait for the NetworkPolicy.
func (s Seal) ControlSecret(sandboxUID, pod string) string {
	return base64.RawURLEncoding.EncodeToString(s.Derive("control " + sandboxUID + " " + pod))
}

// PodEndpointAuthority issues the certificates of the pod endpoint.
func (s Seal) PodEndpointAuthority() *Authority {
	return must(NewAuthority(s.key("pod endpoint"), "pod endpoint", []string{PodEndpointHost}))
}

// IssuerAuthority issues the pod endpoint's certificates for the name of its Service, which is the issuer of session tokens. PodEndpointAuthority cannot:
// running pods trust a certificate of it that permits no other name.
func (s Seal) IssuerAuthority(host string) *Authority {
	return must(NewAuthority(s.key("token issuer"), "token issuer", []string{host}))
}

// PodEndpointHost is the name in the pod endpoint's certificate. Pods dial its address, so the name need not resolve.
const PodEndpointHost = "pods.sandbox.omnia"

// PodEndpointURL is the pod endpoint for a pod that has that name in its hosts file.
const PodEndpointURL = "https://" + PodEndpointHost + ":8083"

func (s Seal) key(purpose string) *ecdsa.PrivateKey {
	for ; ; purpose += "." { // one number in four billions is too large for the curve
		if key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), s.Derive(purpose)); err == nil {
			return key
		}
	}
}

// Fingerprint is the SHA-256 of a public key in base64, as browsers pin keys.
func Fingerprint(key *ecdsa.PublicKey) string {
	sum := sha256.Sum256(must(x509.MarshalPKIXPublicKey(key)))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// must is for calls that fail only for sizes and kinds of key that are not used here.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
