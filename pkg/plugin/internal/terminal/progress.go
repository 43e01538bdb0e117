package terminal

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/term"
)

// Progress shows what is waited for: on a terminal in one line that is rewritten, and elsewhere in a line for each
// change.
type Progress struct {
	out   io.Writer
	width int // of the terminal; not positive if there is none
	last  string
}

// NewProgress returns a Progress that writes to out.
func NewProgress(out io.Writer) *Progress {
	return &Progress{out: out, width: Width(out)}
}

// Show replaces the line. An empty text removes it.
func (p *Progress) Show(text string) {
	text = OneLine(text)
	switch {
	case text == p.last:
	case p.width > 0:
		fmt.Fprintf(p.out, "\r%-*.*s\r", p.width-1, p.width-1, text)
	case text != "":
		fmt.Fprintln(p.out, text)
	}
	p.last = text
}

// Width returns a terminal's width: -1 if the stream is not a terminal, and 0 if the width is unknown.
func Width(stream any) int {
	file, ok := stream.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return -1
	}
	width, _, _ := term.GetSize(int(file.Fd()))
	return max(width, 0)
}

// IsInteractive reports whether both streams are terminals.
func IsInteractive(in io.Reader, out io.Writer) bool { return Width(in) >= 0 && Width(out) >= 0 }
