package coverage

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestPages checks that each guarantee names a test that exists.
func TestPages(t *testing.T) {
	const name = "docs/contributing/guarantees.md"
	page, err := os.ReadFile("../../" + name)
	require.NoError(t, err)
	for _, fault := range Faults(string(page), os.DirFS("../..")) {
		t.Errorf("%s, %s", name, fault)
	}
}

func TestFaults(t *testing.T) {
	const source = "package rules\nfunc TestDue(t *testing.T) {}\nfunc (T) TestMethod() {}\n// func TestOld() {}\n"
	tree := fstest.MapFS{"pkg/rules/rule_test.go": {Data: []byte(source)}}
	tests := map[string]struct {
		cell  string
		fault string // empty if the row is valid
	}{
		"an existing test":     {"`pkg/rules: TestDue`", ""},
		"a missing test":       {"`pkg/rules: TestNone`", "pkg/rules has no TestNone"},
		"a prefix of a name":   {"`pkg/rules: TestD`", "pkg/rules has no TestD"},
		"a method":             {"`pkg/rules: TestMethod`", "pkg/rules has no TestMethod"},
		"a commented-out test": {"`pkg/rules: TestOld`", "pkg/rules has no TestOld"},
		"a missing package":    {"`pkg/none: TestDue`", "pkg/none has no TestDue"},
		"plain text":           {"some day", "malformed row"},
		"a subtest":            {"`pkg/rules: TestDue/now`", "malformed row"},
		"two tests":            {"`pkg/rules: TestDue`<br>`pkg/rules: TestDue`", "malformed row"},
		"an extra column":      {"code | `pkg/rules: TestDue`", "malformed row"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			page := strings.Join([]string{
				"| Guarantee | Test |", "| --- | --- |", "| It holds. | " + tt.cell + " |", "",
				"| Other | Table |", "| --- | --- |", "| is not | checked |",
			}, "\n")
			faults := Faults(page, tree)
			if tt.fault == "" {
				assert.Empty(t, faults)
				return
			}
			require.Len(t, faults, 1)
			assert.Contains(t, faults[0], "line 3: "+tt.fault)
		})
	}
	assert.NotEmpty(t, Faults("no table", tree), "a page without guarantees must fail")
}
