package install

import (
	"bufio"
	"crypto/rand"
	"encoding/base64"
	"io"
	"os/exec"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	visitor "github.com/altairalabs/omnia-sandboxes/test/person"
)

const (
	// inComputer runs one of the Python programs of testdata/computer.
	inComputer = `export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$ROOT/bin/python"; cd "$ROOT/test/install/testdata/computer"; `
	// listens begins a script that uses the gateway of kubectl sandbox mcp --listen.
	listens = `coproc { exec kubectl sandbox mcp -n $NS --listen 127.0.0.1:0; }; trap "kill $!" EXIT
		for _ in {1..6}; do read -r line <&$COPROC; eval "$line"; done; export no_proxy='*'
		`
)

// begins starts a script, and returns its first line and the rest of its output.
func (p person) begins(script string) (_ *exec.Cmd, first string, rest io.Reader) {
	p.t.Helper()
	cmd := p.command(p.t.Context(), script)
	cmd.Stderr = p.t.Output()
	stdout, err := cmd.StdoutPipe()
	require.NoError(p.t, err)
	require.NoError(p.t, cmd.Start())
	p.t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
	lines := bufio.NewReader(stdout)
	first, err = lines.ReadString('\n')
	require.NoError(p.t, err, script)
	return cmd, strings.TrimSpace(first), lines
}

// prints runs a script, and logs and returns its output.
func (p person) prints(script string, args ...string) string {
	p.t.Helper()
	out := p.does(script, args...)
	p.t.Log(out)
	return out
}

func (c coder) previewsAServer() {
	c.inits(framework.DebianImage, "")
	a := c.withToken()
	for _, gateway := range []string{a.exports(), listens} {
		_, link, rest := c.begins(gateway + inComputer + "python3 preview.py")
		visitor.Opens(c.t, link, visitor.Resolving("*.previews.localhost", a.ip)).Sees("two")
		out, err := io.ReadAll(rest)
		require.NoError(c.t, err)
		c.t.Logf("%s\n%s", strings.Split(link, "?")[0], out)
		assert.Equal(c.t, "the page saw one\nthe page saw two\nwith the link's token: 200\nwithout a token: 401\n"+
			"stopped: True 137 502\n", string(out))
	}
}

// keepsAJob must run alone, because it kills a replica of the gateway.
func (c coder) keepsAJob() {
	c.inits(framework.DebianImage, "")
	replicas, err := c.GatewayReplicas(c.t.Context())
	require.NoError(c.t, err)
	require.Len(c.t, replicas, 2)
	a := c.withToken()
	a.ip = replicas[0].Status.PodIP
	client, pid, _ := c.begins(a.exports() + inComputer + "exec python3 job.py")

	require.NoError(c.t, client.Process.Kill())
	c.does("kubectl delete pod -n sandbox-system $1 --force", replicas[0].Name)

	a.ip = replicas[1].Status.PodIP
	assert.Equal(c.t, `'step 1\nstep 2\n' 7`, c.prints(a.exports()+inComputer+"python3 job.py $1", pid))
	c.does("kubectl rollout status -n sandbox-system deployment/sandbox-gateway --timeout=3m")
}

func (c coder) usesBothPackages() {
	c.inits(framework.DebianImage, "")
	script := c.withToken().exports() + inComputer
	assert.Equal(c.t, "80 24 is the size\n132 50 is the size\nKeyboardInterrupt\nexit code 5", c.prints(script+"python3 terminal.py"))
	assert.Regexp(c.t, `Ran [1-9]\d* tests`, c.prints(script+"python3 -m unittest -v"))
	c.passes(script + "node --test --test-reporter=spec package.test.mjs")

	assert.Regexp(c.t, "(?m)^a b$", c.does("kubectl sandbox run -n $NS --keep --env 'OWN=a b' -- printenv OWN"))
}

// passes runs tests of Node's.
func (p person) passes(script string, args ...string) {
	p.t.Helper()
	assert.Regexp(p.t, `(?s) pass [1-9].* fail 0`, p.prints(script, args...))
}

func (c coder) keepsVariables() {
	c.inits(framework.DebianImage, "--e2b --pool 1")
	c.sees("1", "kubectl get sbp -n $NS -o jsonpath={..status.readyReplicas}")
	secret := rand.Text()
	assert.Equal(c.t, "from the pool: True True\nin a new pod: {True}\na reader is told: Suspended suspended\n"+
		"after a wake: {True}\na file [('variables', 'running')]",
		c.prints(c.withToken().exports()+inComputer+"python3 variables.py $1", secret))

	readable := c.does(`kubectl get -n $NS sbclaim,sbx,pods,secrets,configmaps,events -o yaml
		for pod in $(kubectl get pods -n sandbox-system -o name); do kubectl logs -n sandbox-system $pod --all-containers; done
		kubectl sandbox logs -n $NS $(kubectl get sbclaim -n $NS -o jsonpath={..metadata.name})`)
	assert.Contains(c.t, readable, "sessionID: variables")
	for _, form := range []string{secret, base64.StdEncoding.EncodeToString([]byte(secret))[:24]} {
		assert.False(c.t, strings.Contains(readable, form), "the value is in an object, an Event or a log") //nolint:testifylint // the text is huge
	}

	claim := c.does("kubectl get sbclaim -n $NS -o jsonpath={..metadata.name}")
	assert.Regexp(c.t, `^http://3000-\w+\.previews\.localhost:8080/\?sandbox_preview=`, c.does("kubectl sandbox url -n $NS $1 3000", claim))
	c.does("kubectl sandbox suspend -n $NS $1", claim)
	c.sees("Suspended", "kubectl get sbclaim -n $NS")
	c.does("kubectl sandbox release -n $NS --now $1; kubectl wait -n $NS --for=delete --timeout=2m sbclaim/$1", claim)
}
