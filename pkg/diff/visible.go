package diff

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Segment is a part of a line: either plain text, or the escapes of characters that cannot be seen.
type Segment struct {
	Text    string
	Escaped bool
}

// isHidden reports whether a character could control a terminal, break a line, reverse its direction, hide in it, or pass for a space.
func isHidden(r rune) bool {
	return r != '\t' && (!unicode.IsPrint(r) || unicode.In(r, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point))
}

// HasHidden reports whether any line of a text has characters that Visible escapes.
func HasHidden(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && isHidden(r) })
}

// Segments splits a line, so that its escapes can be shown differently from text that merely looks like one.
func Segments(line string) (segments []Segment) {
	for line != "" {
		first, _ := utf8.DecodeRuneInString(line)
		hidden := isHidden(first)
		end := strings.IndexFunc(line, func(r rune) bool { return isHidden(r) != hidden })
		if end < 0 {
			end = len(line)
		}
		text := line[:end]
		if hidden {
			text = strings.Trim(strconv.QuoteToASCII(text), `"`)
		}
		segments, line = append(segments, Segment{Text: text, Escaped: hidden}), line[end:]
	}
	return segments
}

// Visible replaces the characters of a line that cannot be seen by escapes such as \x1b. Tabs stay.
func Visible(line string) string {
	var out strings.Builder
	for _, segment := range Segments(strings.ToValidUTF8(line, "\uFFFD")) {
		out.WriteString(segment.Text)
	}
	return out.String()
}
