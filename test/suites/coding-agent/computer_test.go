package codingagent

import (
	"crypto/rand"
	"encoding/base64"
	"io"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	visitor "github.com/altairalabs/omnia-sandboxes/test/person"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const (
	// inComputer runs one of the Python programs of testdata/computer.
	inComputer = `export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$ROOT/bin/python"; cd "$TESTDATA/computer"; `
	// listens begins a script that uses the gateway of kubectl sandbox mcp --listen.
	listens = `coproc { exec kubectl sandbox mcp -n $NS --listen 127.0.0.1:0; }; trap "kill $!" EXIT
		for _ in {1..7}; do read -r line <&$COPROC; eval "$line"; done; export no_proxy='*'
		`
)

func previewsAServer(c actor.Coder) {
	visitor.Chromium(c.T) // the first installation can take longer than preview.py waits
	c.Inits(framework.DebianImage, "")
	a := c.WithToken()
	for _, gateway := range []string{a.Exports(), listens} {
		_, link, rest := c.Begins(gateway + inComputer + "python3 preview.py")
		visitor.Opens(c.T, link, visitor.Resolving("*.previews.localhost", a.IP)).Sees("two")
		out, err := io.ReadAll(rest)
		require.NoError(c.T, err)
		c.T.Logf("%s\n%s", strings.Split(link, "?")[0], out)
		assert.Equal(c.T, "the page saw one\nthe page saw two\nwith the link's token: 200\nwithout a token: 401\n"+
			"stopped: True 137 502\n", string(out))
	}
}

// keepsAJob must run alone, because it kills a replica of the gateway.
func keepsAJob(c actor.Coder) {
	c.Inits(framework.DebianImage, "")
	replicas, err := c.GatewayReplicas(c.T.Context())
	require.NoError(c.T, err)
	require.Len(c.T, replicas, 2)
	a := c.WithToken()
	a.IP = replicas[0].Status.PodIP
	client, pid, _ := c.Begins(a.Exports() + inComputer + "exec python3 job.py")

	require.NoError(c.T, client.Process.Kill())
	c.Does("kubectl delete pod -n sandbox-system $1 --force", replicas[0].Name)

	a.IP = replicas[1].Status.PodIP
	assert.Equal(c.T, `'step 1\nstep 2\n' 7`, c.Prints(a.Exports()+inComputer+"python3 job.py $1", pid))
	c.Does("kubectl rollout status -n sandbox-system deployment/sandbox-gateway --timeout=3m")
}

func usesBothPackages(c actor.Coder) {
	c.Inits(framework.DebianImage, "")
	script := c.WithToken().Exports() + inComputer
	assert.Equal(c.T, "80 24 is the size\n132 50 is the size\nKeyboardInterrupt\nexit code 5", c.Prints(script+"python3 terminal.py"))
	assert.Regexp(c.T, `Ran [1-9]\d* tests`, c.Prints(script+"python3 -m unittest -v"))
	c.Passes(script + "node --test --test-reporter=spec package.test.mjs")

	assert.Regexp(c.T, "(?m)^a b$", c.Does("kubectl sandbox run -n $NS --keep --env 'OWN=a b' -- printenv OWN"))
}

// usesBunAndDeno includes Bun 1.3, which emulates node:http without sockets.
func usesBunAndDeno(c actor.Coder) {
	c.Inits(framework.DebianImage, "")
	const script = `export DO_NOT_TRACK=1 DENO_NO_UPDATE_CHECK=1
		timeout 5m npx --yes --silent --prefer-offline $1 "$TESTDATA/computer/runtimes.mjs"`
	for _, runtime := range []string{"bun@1.3.14", "bun@1.5.0", "deno@2.8.0 run --allow-all"} {
		assert.Contains(c.T, c.Prints(script, runtime), "passed")
	}
}

func keepsVariables(c actor.Coder) {
	c.Inits(framework.DebianImage, "--e2b --pool 1")
	c.Sees("1", "kubectl get sbp -n $NS -o jsonpath={..status.readyReplicas}")
	secret := rand.Text()
	assert.Equal(c.T, "from the pool: True True\nin a new pod: {True}\na reader is told: Suspended suspended\n"+
		"after a wake: {True}\na file [('variables', 'running')]",
		c.Prints(c.WithToken().Exports()+inComputer+"python3 variables.py $1", secret))

	readable := c.Does(`kubectl get -n $NS sbclaim,sbx,pods,secrets,configmaps,events -o yaml
		for pod in $(kubectl get pods -n sandbox-system -o name); do kubectl logs -n sandbox-system $pod --all-containers; done
		kubectl sandbox logs -n $NS $(kubectl get sbclaim -n $NS -o jsonpath={..metadata.name})`)
	assert.Contains(c.T, readable, "sessionID: variables")
	for _, form := range []string{secret, base64.StdEncoding.EncodeToString([]byte(secret))[:24]} {
		assert.False(c.T, strings.Contains(readable, form), "the value is in an object, an Event or a log") //nolint:testifylint // the text is huge
	}

	claim := c.Does("kubectl get sbclaim -n $NS -o jsonpath={..metadata.name}")
	assert.Regexp(c.T, `^http://3000-\w+\.previews\.localhost:8080/\?sandbox_preview=`, c.Does("kubectl sandbox url -n $NS $1 3000", claim))
	c.Does("kubectl sandbox suspend -n $NS $1", claim)
	c.Sees("Suspended", "kubectl get sbclaim -n $NS")
	c.Does("kubectl sandbox release -n $NS --now $1; kubectl wait -n $NS --for=delete --timeout=2m sbclaim/$1", claim)
}
