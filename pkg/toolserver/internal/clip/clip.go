// Package clip measures text as JSON encodes it, and cuts it between characters.
package clip

import (
	"strings"
	"unicode/utf8"
)

// MaxEncoded is how many bytes one stream, file or list may take in JSON. A zero byte takes six there, and an MCP
// result holds everything twice, so a MiB could otherwise exceed the 16 MiB that clients accept.
const MaxEncoded = 3 << 19

// EncodedSize is how many bytes text takes in JSON at most.
func EncodedSize(text string) (size int) {
	for _, r := range text {
		size += encodedRuneSize(r)
	}
	return size
}

func encodedRuneSize(r rune) int {
	switch {
	case strings.ContainsRune("\n\r\t\"\\", r):
		return len(`\n`)
	case r < ' ' || strings.ContainsRune("<>&\u2028\u2029\ufffd", r):
		return len(`\u0000`)
	}
	return utf8.RuneLen(r)
}

// Prefix returns the longest beginning of text that takes at most this many bytes in JSON.
func Prefix(text string, size int) string {
	for i, r := range text {
		if size -= encodedRuneSize(r); size < 0 {
			return text[:i]
		}
	}
	return text
}

// Suffix returns the longest end of text that takes at most this many bytes in JSON.
func Suffix(text string, size int) string {
	for excess := EncodedSize(text) - max(size, 0); excess > 0; {
		r, n := utf8.DecodeRuneInString(text)
		excess -= encodedRuneSize(r)
		text = text[n:]
	}
	return text
}

// WholeCharacters returns the length of text without the first bytes of a character at its end.
func WholeCharacters(text string) int {
	end := max(0, len(text)-utf8.UTFMax)
	for utf8.FullRuneInString(text[end:]) {
		end++
	}
	return end
}
