package callertoken

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

const (
	// keyPrefix and hexadecimal digits are the only form that E2B's SDKs accept.
	keyPrefix  = "e2b_"
	secretSize = 32
)

// Key is what a key says about itself. It names its SandboxKey and its runtime, because E2B's requests name neither.
type Key struct{ Namespace, Name, Runtime string }

// New returns the text of a key with a new secret.
func (k Key) New() string {
	secret := make([]byte, secretSize)
	_, _ = rand.Read(secret) // it never fails
	return keyPrefix + hex.EncodeToString(secret) + hex.EncodeToString([]byte(k.Namespace+"/"+k.Name+"/"+k.Runtime))
}

// ReadKey returns what a key claims to be, without verifying it. It returns false for any other kind of credential.
func ReadKey(text string) (Key, bool) {
	digits, found := strings.CutPrefix(text, keyPrefix)
	if !found {
		return Key{}, false
	}
	data, err := hex.DecodeString(digits)
	if err != nil || len(data) < secretSize {
		return Key{}, false
	}
	names := strings.Split(string(data[secretSize:]), "/")
	for _, name := range names {
		if len(validation.IsDNS1123Subdomain(name)) > 0 {
			return Key{}, false
		}
	}
	if len(names) != 3 {
		return Key{}, false
	}
	return Key{Namespace: names[0], Name: names[1], Runtime: names[2]}, true
}

// HashKey returns what a SandboxKey stores of its key.
func HashKey(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}
