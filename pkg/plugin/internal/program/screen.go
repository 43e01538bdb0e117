package program

import (
	"context"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
)

// resizeInterval is how often the terminal's size is read. Windows has no signal for a change.
const resizeInterval = 200 * time.Millisecond

// maxBacklog is above what the tool server keeps.
const maxBacklog = 1 << 20

// plainText undoes what could make the review that follows unreadable: attributes, another character set, a scrolling
// region, synchronized output, a hidden cursor, and long lines that do not wrap.
const plainText = "\x1b[0m\x1b(B\x0f\x1b7\x1b[r\x1b8\x1b[?2026l\x1b[?25h\x1b[?7h"

var (
	// queries matches what a terminal may answer, because the program would take a late answer for typed text. That
	// includes all control strings. Those that are meant to pass through tmux have each ESC twice.
	queries = regexp.MustCompile(`\x1b\[(?:[>=]?0?c|\??\d+n|>0?q|\?u|\??\d+\$p|[\d;]+t)` +
		`|\x1b\][^\a\x1b]*(?:\a|\x1b\\)|\x1b[P_](?:[^\x1b]|\x1b\x1b)*\x1b\\`)
	// modeChanges matches the private modes of DEC, and the two protocols for keys with modifiers.
	modeChanges = regexp.MustCompile(`\x1b\[(?:\?([\d;]+)([hl])|[<>]\d*u|>4;?\d?m)`)
	// lastingModes are the cursor keys, the alternate screen, the mouse, bracketed paste, and reports of changes.
	lastingModes = strings.Fields("1 47 1047 1049 1000 1002 1003 1004 1006 1015 1016 2004 2031 2048")
)

// screen is the user's terminal while it is connected to the program's.
type screen struct {
	*Program
	close func()
	// backlog collects the output from before the connection, of which awaited bytes are still to come.
	backlog []byte
	awaited int64
}

// openScreen gives the terminal to the program, which has written so many bytes that the terminal has not seen.
func (p *Program) openScreen(ctx context.Context, backlog int64) (*screen, error) {
	keyboard := int(p.In.(*os.File).Fd())
	cooked, err := term.MakeRaw(keyboard)
	if err != nil {
		return nil, err
	}
	if p.offset > 0 { // otherwise the output itself sets the modes
		p.print(slices.Sorted(maps.Keys(p.Modes))...)
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { p.forwardKeys(ctx) })
	redraw := p.offset+backlog > 0
	running.Go(func() { p.forwardSize(ctx, redraw) })
	s := &screen{Program: p, awaited: min(backlog, maxBacklog)}
	s.close = func() {
		cancel()
		running.Wait()
		s.print(append(slices.Sorted(maps.Values(s.Modes)), plainText)...)
		_ = term.Restore(keyboard, cooked) // the terminal may be gone
		// The next connection gets an unfinished backlog again.
		s.offset -= int64(len(s.backlog))
	}
	return s, nil
}

func (p *Program) print(sequences ...string) {
	_, _ = io.WriteString(p.Out, strings.Join(sequences, ""))
}

func (s *screen) Write(data []byte) (int, error) {
	shown := data
	if s.awaited > 0 {
		old := min(s.awaited, int64(len(data)))
		s.backlog = append(s.backlog, data[:old]...)
		s.awaited -= old
		if s.awaited > 0 {
			return len(data), nil
		}
		shown = append(queries.ReplaceAll(s.backlog, nil), data[old:]...)
		s.backlog = nil
	}
	modes := modesAfter(s.Modes, shown)
	if !maps.Equal(modes, s.Modes) {
		s.Modes = modes
		_ = s.Save() // they only matter once the output that has set them is dropped
	}
	_, err := s.Out.Write(shown)
	return len(data), err
}

// modesAfter returns the modes that are on after some output.
func modesAfter(before map[string]string, output []byte) map[string]string {
	modes := map[string]string{}
	maps.Copy(modes, before)
	set := func(on, off string, isOn bool) {
		maps.DeleteFunc(modes, func(_, other string) bool { return other == off })
		if isOn {
			modes[on] = off
		}
	}
	for _, match := range modeChanges.FindAllStringSubmatch(string(output), -1) {
		switch sequence := match[0]; sequence[len(sequence)-1] {
		case 'u':
			set(sequence, "\x1b[<99u", strings.Contains(sequence, ">"))
		case 'm':
			set(sequence, "\x1b[>4m", strings.ContainsAny(sequence, "12"))
		default:
			for mode := range strings.SplitSeq(match[1], ";") {
				set("\x1b[?"+mode+"h", "\x1b[?"+mode+"l", match[2] == "h" && slices.Contains(lastingModes, mode))
			}
		}
	}
	return modes
}

// forwardSize keeps the program's terminal as large as the user's. A program draws its screen again only when the size
// changes, so with redraw it first gets another.
func (p *Program) forwardSize(ctx context.Context, redraw bool) {
	var sent [2]int
	for {
		columns, rows := sizeOf(p.Out)
		if redraw {
			columns = max(columns-1, 1)
			redraw = false
		}
		size := [2]int{columns, rows}
		if size != sent && p.call(ctx, "Update", processapi.Request{PTY: ptyOf(columns, rows)}) == nil {
			sent = size
		}
		if await.Timer(ctx, p.Clock.After(resizeInterval)) != nil {
			return
		}
	}
}

// sizeOf returns zeros if the size is unknown. The tool server then chooses one.
func sizeOf(out io.Writer) (columns, rows int) {
	if file, ok := out.(*os.File); ok {
		columns, rows, _ = term.GetSize(int(file.Fd()))
	}
	return max(columns, 0), max(rows, 0)
}
