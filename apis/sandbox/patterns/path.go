package patterns

import (
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxDecodings is how often a path may be percent-encoded.
const maxDecodings = 2

// CheckPath refuses a path, as it is sent, that a server could take for one outside of its beginning. Servers differ in how often they decode it.
func CheckPath(path string) error {
	if !strings.HasPrefix(path, "/") {
		return errors.New("does not begin with /")
	}
	for range maxDecodings + 1 {
		next := decode(path)
		if err := checkSegments(path); err != nil || next == path {
			return err
		}
		path = next
	}
	return errors.New("is percent-encoded more than twice")
}

func checkSegments(path string) error {
	switch {
	case strings.Contains(path, "//"):
		return errors.New("has an empty segment")
	case strings.Contains(path, `\`), strings.ContainsFunc(path, unicode.IsControl):
		return errors.New("has a backslash or a control character")
	case !utf8.ValidString(path), strings.Contains(strings.ToLower(path), "%u00"):
		return errors.New("is not encoded as UTF-8")
	}
	for segment := range strings.SplitSeq(path, "/") {
		if end := strings.IndexAny(segment, ";?#"); end >= 0 { // some servers drop what follows
			segment = segment[:end]
		}
		if segment = strings.TrimSpace(segment); segment == "." || segment == ".." {
			return errors.New("has a dot segment")
		}
	}
	return nil
}

// decode decodes each valid escape, and leaves the others. url.PathUnescape would give up at the first that is invalid, which lenient servers do not.
func decode(text string) string {
	if !strings.Contains(text, "%") {
		return text
	}
	out := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		next := text[i]
		if next == '%' && i+2 < len(text) {
			if value, err := hex.DecodeString(text[i+1 : i+3]); err == nil {
				next, i = value[0], i+2
			}
		}
		out = append(out, next)
	}
	return string(out)
}

// MatchesPath says whether a pattern matches a path that CheckPath accepts. They are compared segment by segment, so %2F stays within its own.
func MatchesPath(pattern, path string) bool {
	want := strings.Split(pattern, "/")
	have := strings.SplitN(path, "/", len(want)+1)
	if last := len(want) - 1; want[last] == "*" && len(have) > last {
		want, have = want[:last], have[:last]
	}
	return slices.EqualFunc(want, have, func(a, b string) bool { return decode(a) == decode(b) })
}

// IsMethod says whether a method can be allowed. TRACE and TRACK would send the credential back, and CONNECT would open a tunnel that nobody reads.
func IsMethod(method string) bool {
	return method != "" && strings.Trim(method, "ABCDEFGHIJKLMNOPQRSTUVWXYZ-") == "" && !slices.Contains([]string{"TRACE", "TRACK", "CONNECT"}, method)
}
