package toolserver

import (
	"strings"
	"unicode/utf8"
)

// encodedSize is how many bytes text takes in JSON at most.
func encodedSize(text string) (size int) {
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

// prefixWithin returns the longest beginning of text that takes at most this many bytes in JSON.
func prefixWithin(text string, size int) string {
	for i, r := range text {
		if size -= encodedRuneSize(r); size < 0 {
			return text[:i]
		}
	}
	return text
}

// suffixWithin returns the longest end of text that takes at most this many bytes in JSON.
func suffixWithin(text string, size int) string {
	for excess := encodedSize(text) - max(size, 0); excess > 0; {
		r, n := utf8.DecodeRuneInString(text)
		excess -= encodedRuneSize(r)
		text = text[n:]
	}
	return text
}

// wholeCharacters returns the length of text without the first bytes of a character at its end.
func wholeCharacters(text string) int {
	end := max(0, len(text)-utf8.UTFMax)
	for utf8.FullRuneInString(text[end:]) {
		end++
	}
	return end
}
