package systemtrust

import (
	"crypto/sha1"
	"crypto/x509"
	"encoding/asn1"
	"encoding/binary"
	"strings"
)

// nameSET is one part of a distinguished name. Package asn1 takes a type with this suffix for a set.
type nameSET []struct {
	Type  asn1.ObjectIdentifier
	Value string `asn1:"utf8"`
}

// subjectHash returns what "openssl x509 -subject_hash" prints: the beginning of the SHA-1 of the subject's parts, with
// their texts in UTF-8, in lower case and with single spaces.
func subjectHash(der []byte) (uint32, error) {
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return 0, err
	}
	var subject []nameSET
	if _, err := asn1.Unmarshal(certificate.RawSubject, &subject); err != nil {
		return 0, err
	}
	var canonical []byte
	for _, part := range subject {
		for i := range part {
			part[i].Value = strings.Join(strings.Fields(strings.Map(lowerASCII, part[i].Value)), " ")
		}
		encoded, err := asn1.Marshal(part)
		if err != nil {
			return 0, err
		}
		canonical = append(canonical, encoded...)
	}
	sum := sha1.Sum(canonical)
	return binary.LittleEndian.Uint32(sum[:]), nil
}

func lowerASCII(r rune) rune {
	if 'A' <= r && r <= 'Z' {
		return r + 'a' - 'A'
	}
	return r
}
