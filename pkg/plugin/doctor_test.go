package plugin

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/doctor"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd/diagnose"
)

func TestPrintCheck_AQuotedMessage_CannotForgeALine(t *testing.T) {
	var out strings.Builder
	check := doctor.Check{Name: "Admission", Result: doctor.Failed, Message: "no\npassed\x1b[2J", Remedy: "Ask."}
	diagnose.PrintCheck(&out, check)
	assert.Equal(t, "FAILED   Admission        no passed^[[2J\n           Remedy:        Ask.\n", out.String())
}
