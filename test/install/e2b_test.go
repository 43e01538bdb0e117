package install

import (
	"errors"
	"image/png"
	"os"
	"path/filepath"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// needs skips a test on a machine that cannot install what it needs.
func (p person) needs(err error) {
	p.t.Helper()
	if errors.Is(err, framework.ErrNoMicromamba) {
		p.t.Skip(err)
	}
	require.NoError(p.t, err)
}

// withKey returns the beginning of a script that has the three variables of E2B's SDKs, in the folder of their tests.
func (p person) withKey() string {
	return p.does("kubectl sandbox key create -n $NS --gateway http://$1:8080 2>/dev/null", p.withToken().ip) +
		"\nexport no_proxy='*' OPENAI_AGENTS_DISABLE_TRACING=1; cd \"$ROOT/test/e2b\"; "
}

const nodeTest = " --test --test-reporter=spec --test-concurrency=1 --test-timeout=600000 "

// usesE2B runs the tests of the SDK with the newest version, and those of the frameworks.
func (c coder) usesE2B(node string, ofNode error) {
	c.needs(ofNode)
	c.inits(framework.DebianImage, "--e2b")
	c.passes(c.withKey()+"$1"+nodeTest+"sdk.test.js frameworks.test.js", node)
}

// usesOlderE2B needs only the machine's own Node, which may be too old for the options of nodeTest.
func (c coder) usesOlderE2B() {
	require.NoError(c.t, c.InstallE2BPackages(c.t.Context()))
	c.inits(framework.DebianImage, "--e2b")
	c.passes(c.withKey() + "node --version; SDK=e2b-older timeout 600 node --test --test-reporter=spec sdk.test.js")
}

func (c coder) isRefusedByE2B(node string, ofNode error) {
	c.needs(ofNode)
	c.inits(framework.DebianImage, "--e2b")
	c.does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 1}}}'`)
	assert.Contains(c.t, c.as("editor", "omnia-sandboxes:key-editor").does("kubectl sandbox key create my-agent || true"), "ask for the verb acquire")
	stranger := coder{c.in(c.t), c.hosts}
	stranger.inits(framework.DebianImage, "--internet")
	theirs := stranger.does("kubectl sandbox key create -n $NS 2>/dev/null | grep -o 'e2b_.*'")
	c.passes(c.withKey()+"STRANGERS_KEY=$2 $1"+nodeTest+"refusals.test.js", node, theirs)
}

// plots runs code in an image with IPython, pandas and matplotlib.
func (c coder) plots(node string, ofNode error) {
	c.needs(ofNode)
	c.needs(c.LoadDataImage(c.t.Context()))
	c.inits(framework.DataImage, "--e2b --memory 1Gi")
	c.passes(c.withKey()+"$1"+nodeTest+"--test-force-exit code.test.js", node) // after an error, the SDK leaves a timer running

	folder := c.t.TempDir()
	assert.Regexp(c.t, `north +291\nsouth +302\nsaved sales.png$`,
		c.prints(listens+`cd "$1"; PYTHONPATH="$ROOT/bin/python" python3 -B "$ROOT/examples/plot/plot.py"`, folder))
	file, err := os.Open(filepath.Join(folder, "sales.png"))
	require.NoError(c.t, err)
	defer func() { _ = file.Close() }()
	picture, err := png.Decode(file)
	require.NoError(c.t, err)
	assert.Greater(c.t, picture.Bounds().Dx(), 400)

	figure := c.withToken().connects().call("run_code", map[string]any{"code": "import matplotlib.pyplot as plt\nplt.plot([1, 2]);"})
	assert.EqualValues(c.t, 1, figure.StructuredContent["images"], figure.text())
}
