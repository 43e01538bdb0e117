package keys

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
)

// ID names a seal, and tells nothing about it.
func (s Seal) ID() string { return hex.EncodeToString(s.Derive("id")[:8]) }

// Find gives the seal with an ID; false if the server no longer has it.
func (r Ring) Find(id string) (Seal, bool) {
	i := slices.IndexFunc(r, func(s Seal) bool { return s.ID() == id })
	return r[max(i, 0)], i >= 0
}

// Oldest is the seal for what running pods must know. They do not know one that was just added.
func (r Ring) Oldest() Seal { return r[len(r)-1] }

// Owner is whose browser session something is.
type Owner struct{ Namespace, ConnectionUID, Subject string }

// cipher has a key for each owner, so a session that is moved to another does not open.
func (s Seal) cipher(of Owner) cipher.AEAD {
	return s.Cipher("browser session", of.Namespace, of.ConnectionUID, of.Subject)
}

// Cipher returns a cipher with a key of its own for each purpose. It chooses its nonces itself.
func (s Seal) Cipher(purpose ...string) cipher.AEAD {
	key := s.Derive(strings.Join(purpose, "\x00"))
	return must(cipher.NewGCMWithRandomNonce(must(aes.NewCipher(key))))
}

// Encrypt seals a browser session.
func (s Seal) Encrypt(session []byte, of Owner) []byte {
	return s.cipher(of).Seal(nil, nil, session, nil)
}

// Decrypt opens what the seal with this ID has sealed for the same owner.
func (r Ring) Decrypt(id string, sealed []byte, of Owner) ([]byte, error) {
	seal, found := r.Find(id)
	if !found {
		return nil, errors.New("the server no longer has the key that sealed it")
	}
	return seal.cipher(of).Open(nil, nil, sealed, nil)
}

// ViewCertificate is the certificate of an enrolment's view, by its Sandbox's UID. Both the view and the server show it, and each accepts no other.
func (s Seal) ViewCertificate(sandbox string) tls.Certificate {
	return s.selfSigned("view", sandbox)
}

// DiffCertificate is the certificate with which the server fetches the diff of the ProjectVersion that has this UID.
func (s Seal) DiffCertificate(version string) tls.Certificate { return s.selfSigned("diff", version) }

func (s Seal) selfSigned(purpose, uid string) tls.Certificate {
	own := must(NewAuthority(s.key(purpose+" of "+uid), purpose, []string{purpose + ".sandbox.omnia"}))
	return tls.Certificate{Certificate: [][]byte{own.Certificate.Raw}, PrivateKey: own.Key}
}

// OnlyItself is TLS for either end of a connection whose other end must have the same certificate.
func OnlyItself(certificate tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{certificate},
		InsecureSkipVerify: true, ClientAuth: tls.RequireAnyClientCert, // VerifyConnection takes the place of both checks
		VerifyConnection: func(state tls.ConnectionState) error {
			if !slices.Equal(state.PeerCertificates[0].Raw, certificate.Certificate[0]) {
				return errors.New("the other side does not have this enrolment's certificate")
			}
			return nil
		},
	}
}
