package lifecycle

import (
	"crypto/sha256"
	"encoding/base32"
	"strings"
)

// NamePart is the beginning of the names of a runtime's claims and Sandboxes: the runtime's own name, as far as it fits, so that people
// recognise them. It begins as a DNS-1035 label must.
func NamePart(runtime string, longest int) string {
	part := strings.ReplaceAll(runtime, ".", "-")
	if part == "" || part[0] < 'a' || part[0] > 'z' {
		part = "r" + part // a label begins with a letter, but a runtime's name may begin with a digit
	}
	return strings.TrimRight(part[:min(len(part), longest)], "-")
}

// NameDigits gives this many digits of a hash of the parts. Each digit has five bits, and is valid in a name.
func NameDigits(digits int, parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:]))[:digits]
}
