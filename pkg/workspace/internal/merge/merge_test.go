package merge

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestText(t *testing.T) {
	const conflict = "conflict"
	for name, test := range map[string]struct{ base, ours, theirs, want string }{
		"separate lines":           {"a\nb\nc\n", "A\nb\nc\n", "a\nb\nC\n", "A\nb\nC\n"},
		"adjacent lines":           {"a\nb\n", "A\nb\n", "a\nB\n", conflict},
		"the same line":            {"a\n", "b\n", "c\n", conflict},
		"insertions at one place":  {"a\n", "a\nb\n", "a\nc\n", conflict},
		"an identical edit":        {"a\nb\nc\n", "A\nb\nc\n", "A\nb\nC\n", "A\nb\nC\n"},
		"only ours changed":        {"a\n", "", "a\n", ""},
		"only theirs changed":      {"a\n", "a\n", "b\n", "b\n"},
		"added twice, identically": {"", "a\n", "a\n", "a\n"},
		"added twice, differently": {"", "a\n", "b\n", conflict},
		"CRLF and Latin-1":         {"a\r\n\xe9\r\nc", "A\r\n\xe9\r\nc", "a\r\n\xe9\r\nC", "A\r\n\xe9\r\nC"},
		"a final newline is added": {"a\nb\nc", "A\nb\nc", "a\nb\nc\n", "A\nb\nc\n"},
		"binary":                   {"\x00", "\x00", "a", conflict},
		"a function after an edited one": {
			base:   "f {\n1\n}\n",
			ours:   "f {\n1\n}\n\ng {\n}\n",
			theirs: "f {\n2\n}\n",
			want:   "f {\n2\n}\n\ng {\n}\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			merged, clean := Text([]byte(test.base), []byte(test.ours), []byte(test.theirs))
			require.Equal(t, test.want != conflict, clean)
			if clean {
				assert.Equal(t, test.want, string(merged))
			}
		})
	}
}

func TestIsText(t *testing.T) {
	assert.True(t, IsText(nil))
	assert.True(t, IsText([]byte(strings.Repeat("\xff", MaxSize))))
	assert.False(t, IsText([]byte(strings.Repeat("a", MaxSize+1))))
	assert.False(t, IsText([]byte("a\x00")))
}

func TestThousandsOfEditsToDistinctLinesAreMerged(t *testing.T) {
	var base, ours, theirs, want []byte
	for i := range 10_000 {
		const format = "%[2]s%[1]d\n\n%[3]s%[1]d\n\nkept%[1]d\n"
		base = fmt.Appendf(base, format, i, "a", "b")
		ours = fmt.Appendf(ours, format, i, "A", "b")
		theirs = fmt.Appendf(theirs, format, i, "a", "B")
		want = fmt.Appendf(want, format, i, "A", "B")
	}
	merged, clean := Text(base, ours, theirs)
	require.True(t, clean)
	assert.Equal(t, want, merged)
}

func TestExpensiveComparisonIsAbandoned(t *testing.T) {
	base := strings.Repeat("a\nb\n", MaxSize/4-1) + "c\n"
	ours := strings.Repeat("a\na\nb\nb\n", MaxSize/8-1) + "c\n"
	_, clean := Text([]byte(base), []byte(ours), []byte(base+"d\n"))
	assert.False(t, clean)
}
