package keys

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// MaxTokenTTL is the longest life of a session token.
	MaxTokenTTL = 24 * time.Hour

	rotateEvery = 30 * 24 * time.Hour
	// publishAhead gives those who cache the public keys time to learn a new one before it signs.
	publishAhead = 24 * time.Hour
	clockSkew    = time.Hour
	// maxLag is how much later than another a replica may read a new key.
	maxLag = time.Minute

	signerBits    = 2048
	createdHeader = "Created"
)

// Signer is a key that signs session tokens.
type Signer struct {
	// ID begins with the time of creation. See Signers.Expects.
	ID      string
	Key     *rsa.PrivateKey
	Created time.Time
}

// NewSigner generates a key.
func NewSigner(now time.Time) Signer {
	return signerOf(must(rsa.GenerateKey(rand.Reader, signerBits)), now)
}

func signerOf(key *rsa.PrivateKey, created time.Time) Signer {
	sum := sha256.Sum256(key.N.Bytes())
	return Signer{ID: fmt.Sprintf("%d-%x", created.UnixMilli(), sum[:8]), Key: key, Created: created}
}

// PEM encodes the private key with its time of creation.
func (s Signer) PEM() []byte {
	return pem.EncodeToMemory(&pem.Block{
		Type: "RSA PRIVATE KEY", Headers: map[string]string{createdHeader: s.Created.UTC().Format(time.RFC3339Nano)}, Bytes: x509.MarshalPKCS1PrivateKey(s.Key),
	})
}

// ParseSigner reads what Signer.PEM wrote.
func ParseSigner(text []byte) (Signer, bool) {
	block, _ := pem.Decode(text)
	if block == nil {
		return Signer{}, false
	}
	created, timeErr := time.Parse(time.RFC3339Nano, block.Headers[createdHeader])
	key, keyErr := x509.ParsePKCS1PrivateKey(block.Bytes)
	if timeErr != nil || keyErr != nil {
		return Signer{}, false
	}
	return signerOf(key, created), true
}

// Signers are the published keys, the newest first. A server always has one.
type Signers []Signer

// Current is the key that signs: the newest that has been published for long enough, or else the oldest.
func (s Signers) Current(now time.Time) Signer { return s[s.current(now)] }

func (s Signers) current(now time.Time) int {
	if i := slices.IndexFunc(s, func(k Signer) bool { return now.Sub(k.Created) >= publishAhead }); i >= 0 {
		return i
	}
	return len(s) - 1
}

// Due says whether it is time for a new key.
func (s Signers) Due(now time.Time) bool { return len(s) == 0 || now.Sub(s[0].Created) >= rotateEvery }

// Needed leaves out the old keys whose tokens have all expired.
func (s Signers) Needed(now time.Time) Signers {
	return s[:s.current(now.Add(-MaxTokenTTL-clockSkew))+1]
}

// Public gives a published key, or nil.
func (s Signers) Public(id string) *rsa.PublicKey {
	if i := slices.IndexFunc(s, func(k Signer) bool { return k.ID == id }); i >= 0 {
		return &s[i].Key.PublicKey
	}
	return nil
}

// Expects tells a key that this replica may not have read yet from one that was deleted: it was just created, and later than all of these.
func (s Signers) Expects(id string, now time.Time) bool {
	digits, _, _ := strings.Cut(id, "-")
	created, err := strconv.ParseInt(digits, 10, 64)
	return err == nil && created > s[0].Created.UnixMilli() && now.Sub(time.UnixMilli(created)).Abs() < maxLag
}
