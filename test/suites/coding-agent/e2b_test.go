package codingagent

import (
	"image/png"
	"os"
	"path/filepath"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const nodeTest = " --test --test-reporter=spec --test-concurrency=1 --test-timeout=600000 "

// usesE2B runs the tests of the SDK with the newest version, and those of the frameworks.
func usesE2B(c actor.Coder, node string, ofNode error) {
	c.Needs(ofNode)
	c.Inits(framework.DebianImage, "--e2b")
	c.Passes(c.WithKey()+"$1"+nodeTest+"sdk.test.js frameworks.test.js", node)
}

func isRefusedByE2B(c actor.Coder, node string, ofNode error) {
	c.Needs(ofNode)
	c.Inits(framework.DebianImage, "--e2b")
	c.Does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 1}}}'`)
	assert.Contains(c.T, c.As("editor", "omnia-sandboxes:key-editor").Does("kubectl sandbox key create my-agent || true"), "ask for the verb acquire")
	stranger := c.In(c.T)
	stranger.Inits(framework.DebianImage, "--internet")
	theirs := stranger.Does("kubectl sandbox key create -n $NS 2>/dev/null | grep -o 'e2b_.*'")
	c.Passes(c.WithKey()+"STRANGERS_KEY=$2 $1"+nodeTest+"refusals.test.js", node, theirs)
}

// plots runs code in an image with IPython, pandas and matplotlib.
func plots(c actor.Coder, node string, ofNode error) {
	c.Needs(ofNode)
	c.Needs(c.LoadDataImage(c.T.Context()))
	c.Inits(framework.DataImage, "--e2b --memory 1Gi")
	c.Passes(c.WithKey()+"$1"+nodeTest+"--test-force-exit code.test.js", node) // after an error, the SDK leaves a timer running

	folder := c.T.TempDir()
	assert.Regexp(c.T, `north +291\nsouth +302\nsaved sales.png$`,
		c.Prints(listens+`cd "$1"; PYTHONPATH="$ROOT/bin/python" python3 -B "$ROOT/examples/plot/plot.py"`, folder))
	file, err := os.Open(filepath.Join(folder, "sales.png"))
	require.NoError(c.T, err)
	defer func() { _ = file.Close() }()
	picture, err := png.Decode(file)
	require.NoError(c.T, err)
	assert.Greater(c.T, picture.Bounds().Dx(), 400)

	figure := connects(c.WithToken()).call("run_code", map[string]any{"code": "import matplotlib.pyplot as plt\nplt.plot([1, 2]);"})
	assert.EqualValues(c.T, 1, figure.StructuredContent["images"], figure.text())
}
