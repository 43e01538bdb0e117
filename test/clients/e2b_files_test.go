package clients

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestE2B_Files(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	runNodeTests(t, harness.NewNamespace(t, "--e2b"), newestNodeTest+"files.test.js")
}
