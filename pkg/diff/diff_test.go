package diff

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPatch(t *testing.T) {
	for name, tt := range map[string]struct{ before, after, patch, omitted string }{
		"changed":         {"a\nb\n", "a\nc\n", "@@ -1,2 +1,2 @@\n a\n-b\n+c\n", ""},
		"added":           {"", "a", "@@ -0,0 +1 @@\n+a\n\\ No newline at end of file\n", ""},
		"equal":           {"a\n", "a\n", "", ""},
		"with a NUL":      {"a\n", "\x00", "", OmittedBinary},
		"was not UTF-8":   {"\xff", "a\n", "", OmittedBinary},
		"too many lines":  {"", strings.Repeat("a\n", MaxLines), "", OmittedOverLimit},
		"too many bytes":  {"", strings.Repeat("a", MaxBytes), "", OmittedOverLimit},
		"imitates a hunk": {"", "@@ -9 +9 @@\n", "@@ -0,0 +1 @@\n+@@ -9 +9 @@\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			patch, omitted := new(Budget).Patch(tt.before, tt.after)
			assert.Equal(t, tt.patch, patch)
			assert.Equal(t, tt.omitted, omitted)
		})
	}
}

func TestPatch_OneFileExceedsTheBudget_ASmallerOneIsStillShown(t *testing.T) {
	var budget Budget
	half := strings.Repeat("a\n", MaxLines/2)
	var reasons []string
	for _, content := range []string{half, half, "a\n"} {
		_, omitted := budget.Patch("", content)
		reasons = append(reasons, omitted)
	}
	assert.Equal(t, []string{"", OmittedOverLimit, ""}, reasons)
}

func TestLines_AreNumberedOnBothSides(t *testing.T) {
	assert.Equal(t, []Line{{"@", "@@ -7,2 +9,2 @@", 0, 0}, {" ", " a", 7, 9}, {"-", "-b", 8, 0}, {"+", "+c", 0, 10}},
		File{Patch: "@@ -7,2 +9,2 @@\n a\n-b\n+c\n"}.Lines())
}

func TestVisible_EscapesWhatCouldDeceive(t *testing.T) {
	assert.Equal(t, "\tgröße 日本"+`\x1b[2J\r\n\u202e\u200b\u009b\u2028`, Visible("\tgröße 日本\x1b[2J\r\n\u202e\u200b\u009b\u2028"))
	assert.Equal(t, `"\U000e0100\u3164\u00a0"`, Visible("\"\U000e0100\u3164\u00a0\""), "these are graphic, but show nothing")
	assert.Equal(t, []Segment{{`a\r`, false}, {`\r`, true}, {"b", false}}, Segments(`a\r`+"\rb"))
}
