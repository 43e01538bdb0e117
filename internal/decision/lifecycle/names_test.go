package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/util/validation"
)

func TestNamePart(t *testing.T) {
	tests := map[string]struct{ runtime, want string }{
		"it fits: the runtime's name":                             {"my-agent", "my-agent"},
		"it has dots, which a label may not have: dashes":         {"my.agent", "my-agent"},
		"it begins with a digit, which a label may not: a letter": {"7up", "r7up"},
		"too long: as much as fits":                               {"my-agent-of-support", "my-agent-of"},
		"cut at a dash: without it":                               {"my-agents-are-many", "my-agents-a"},
		"cut before a word: no dash at the end":                   {"my-agent-is-here", "my-agent-is"},
		"a claim without a runtime: a letter":                     {"", "r"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			got := NamePart(tt.runtime, 11)
			assert.Equal(t, tt.want, got)
			assert.Empty(t, validation.IsDNS1035Label(got+"-0"))
		})
	}
}
