// Package terminal writes to the user's terminal: it shows progress, and escapes text that may come from a sandbox.
package terminal

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"k8s.io/cli-runtime/pkg/printers"
)

// Escape keeps a text that may quote a sandbox from controlling the terminal.
func Escape(text string) string { return printers.EscapeTerminal(text) }

// OneLine escapes a text, and replaces its line breaks by spaces.
func OneLine(text string) string { return strings.Join(strings.Fields(Escape(text)), " ") }

// Printable quotes a text with a character that could control the terminal, forge a line, or reverse the writing
// direction.
func Printable(text string) string {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}
