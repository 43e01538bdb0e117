package program

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestScreen_TheBacklogIsShownWithoutQueries_AndLaterOutputAsItIs(t *testing.T) {
	const query = "\x1b[6n"
	for name, stale := range map[string]string{
		"the cursor":       query,
		"the attributes":   "\x1b[c\x1b[>0q\x1b[?u\x1b[?2026$p\x1b[14t",
		"a colour":         "\x1b]11;?\a\x1b]4;0;?\x1b\\",
		"the clipboard":    "\x1b]52;c;YQ==\a",
		"graphics":         "\x1b_Gi=1,a=q;AAAA\x1b\\",
		"wrapped for tmux": "\x1bPtmux;\x1b\x1bP+q4d73\x1b\x1b\\\x1b\x1b]11;?\a\x1b\x1b[?2026$p\x1b\\",
	} {
		var shown strings.Builder
		backlog := "\x1b[31ma" + stale + "b\x1b[2J"
		s := &screen{Program: &Program{State: &State{}}, awaited: int64(len(backlog))}
		s.Out = &shown
		for _, b := range []byte(backlog + query) {
			_, err := s.Write([]byte{b})
			require.NoError(t, err)
		}
		assert.Equal(t, "\x1b[31mab\x1b[2J"+query, shown.String(), name)
	}
}

func TestModesAfter_HasWhatIsStillOn(t *testing.T) {
	modes := modesAfter(nil, []byte("\x1b[?1049h\x1b[?1000;1006;25h\x1b[?2026h\x1b[>1u\x1b[>7u\x1b[>4;2m\x1b[?1000l"))
	assert.Equal(t, map[string]string{
		"\x1b[?1049h": "\x1b[?1049l", "\x1b[?1006h": "\x1b[?1006l", "\x1b[>7u": "\x1b[<99u", "\x1b[>4;2m": "\x1b[>4m",
	}, modes)
	assert.Empty(t, modesAfter(modes, []byte("\x1b[?1006;1049l\x1b[<u\x1b[>4;0m")))
}
