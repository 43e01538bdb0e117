package plugin

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"
)

// progressInterval is how often the plugin looks at what it waits for.
const progressInterval = time.Second

// progress shows what is waited for: on a terminal in one line that is rewritten, and elsewhere in a line for each change.
type progress struct {
	out   io.Writer
	width int // of the terminal; not positive if there is none
	last  string
}

func (p *plugin) newProgress() *progress {
	return &progress{out: p.ErrOut, width: terminalWidth(p.ErrOut)}
}

// show replaces the line. An empty text removes it.
func (p *progress) show(text string) {
	text = oneLine(text)
	switch {
	case text == p.last:
	case p.width > 0:
		fmt.Fprintf(p.out, "\r%-*.*s\r", p.width-1, p.width-1, text)
	case text != "":
		fmt.Fprintln(p.out, text)
	}
	p.last = text
}

// terminalWidth is -1 if a stream is no terminal, and 0 if it does not tell its width.
func terminalWidth(stream any) int {
	file, ok := stream.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return -1
	}
	width, _, _ := term.GetSize(int(file.Fd()))
	return max(width, 0)
}
