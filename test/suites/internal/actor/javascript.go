package actor

import (
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func (p Person) InstallsNPMClient() {
	p.Does(`"$ROOT/hack/install-interpreters.sh"
		cp -r "$ROOT/test/suites/testdata/npm" .; cd npm; npm ci --ignore-scripts --prefer-offline --no-audit
		ln -s "$ROOT/clients/typescript" node_modules/omnia-sandboxes; cp "$ROOT/examples/agent/agent.ts" agent.mjs`)
}

// Passes runs tests of Node's.
func (p Person) Passes(script string, args ...string) {
	p.T.Helper()
	assert.Regexp(p.T, `(?s) pass [1-9].* fail 0`, p.Prints(script, args...))
}

// WithKey returns the beginning of a script that has the three variables of E2B's SDKs, in the folder of their tests.
func (p Person) WithKey() string {
	return p.Does("kubectl sandbox key create -n $NS --gateway http://$1:8080 2>/dev/null", p.WithToken().IP) +
		"\nexport no_proxy='*' OPENAI_AGENTS_DISABLE_TRACING=1; cd \"$ROOT/test/e2b\"; "
}

// UsesOlderE2B runs the tests of E2B's SDK with its older version.
func (c Coder) UsesOlderE2B() {
	require.NoError(c.T, c.InstallE2BPackages(c.T.Context()))
	c.Inits(framework.DebianImage, "--e2b")
	c.Passes(c.WithKey() + "node --version; SDK=e2b-older timeout 600 node --test --test-reporter=spec sdk.test.js")
}
