package lifecycle

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
)

func TestLongWordsAreClipped(t *testing.T) {
	got := Assess(Observed{Obstacle: Rejected(strings.Repeat("é", 1<<16))})
	assert.Less(t, len(got.Message), 4096, "a condition holds 32 KiB at most, or its write is refused for ever")
	assert.True(t, utf8.ValidString(got.Message))
}
