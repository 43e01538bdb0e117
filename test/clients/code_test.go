package clients

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestPython_Code(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	for name, image := range map[string]string{"IPython": harness.DataImage, "newest": harness.NewestPythonImage} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ns := harness.NewNamespace(t, "--image", image)
			runPythonTests(t, ns, "cd test/clients/testdata; python3 -m unittest -v running_code")
		})
	}
}
