package install

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// TestSmoke is one pass through the product on one installation. It is part of `make test`, so it must pass on a
// machine of any speed: it waits for states, and never judges how long something took.
func TestSmoke(t *testing.T) {
	newCoder(t).runsInParallel(map[string]func(coder){
		"from an acquire to a command": coder.acquiresAndReleases,
		"the network is closed":        coder.isIsolated,
		"there are no privileges":      coder.isUnprivileged,
		"a Connection":                 coder.usesAConnection,
		"a promotion and its undo":     coder.promotesAndUndoes,
		"a proposal":                   coder.approvesAndPulls,
		"an agent session":             coder.runsASession,
		"a fork":                       coder.forksASandbox,
		"E2B's SDK":                    coder.usesOlderE2B,
	})
}

// directClient ignores the proxy variables of the machine. It keeps no connection, because an upgrade replaces the
// gateway's pods.
var directClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// computes runs a command that prints 42 through the gateway, with this token or key. It returns the status and the
// body of the response.
func (a agent) computes(credential string) string {
	caller := framework.ToolCaller{Client: directClient, Token: credential}
	said, _ := caller.Run(a.t.Context(), a.url(), "echo $((6 * 7))") // the error only repeats the response
	return said
}

func (c coder) acquiresAndReleases() {
	c.inits(framework.BusyboxImage, "")
	claim := c.asks("s")
	c.sees("Bound", "kubectl get sbclaim -n $NS $1 -o jsonpath={.status.phase}", claim)
	a := c.withToken()
	const ran = `"stdout":"42\n"`
	assert.Contains(c.t, a.computes(a.token), ran)

	c.ServiceAccount(c.t, c.namespace, "stranger")
	stranger := c.does("kubectl create token -n $NS stranger --audience=sandbox-gateway")
	assert.Contains(c.t, a.computes(stranger), "is not the ServiceAccount of AgentRuntime")

	key := regexp.MustCompile(`e2b_\w+`).FindString(c.does("kubectl sandbox key create -n $NS"))
	names, isKey := callertoken.ReadKey(key)
	require.True(c.t, isKey, key)
	assert.Contains(c.t, a.computes(key), ran)
	assert.Regexp(c.t, "^401 ", a.computes(names.New()), "the same key with another secret")

	c.does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"releaseGrace": "1s"}}}'`)
	c.does("kubectl sandbox release -n $NS $1", claim)
	c.sees("No resources found", "kubectl get -n $NS sbclaim,sbx,pods,services,networkpolicies")
}

func (c coder) usesAConnection() {
	c.inits(framework.DebianImage, "")
	c.Create(c.t, framework.TrackerSecret(c.namespace))
	c.does("kubectl sandbox allow -n $NS $1 --secret tracker --ca-file $2", framework.TrackerHost, c.hosts.CAFile)
	claim := c.keeps()
	const inSandbox = `kubectl sandbox shell -n $NS $1 -- sh -c "$2"`
	c.sees(`{"user":"robot"}`, inSandbox, claim, "curl -sS https://"+framework.TrackerHost+"/v1/me")
	c.sees("response 403", inSandbox, claim, "curl -sS https://"+framework.FilesHost+" 2>&1 || true")

	environment := c.does(inSandbox, claim, "env")
	assert.Contains(c.t, environment, "HTTPS_PROXY=")
	assert.NotContains(c.t, environment, framework.TrackerToken)
}

// appliesSmoke applies a file of testdata/smoke to the person's namespace.
func (p person) appliesSmoke(file string) {
	p.t.Helper()
	p.does(`sed s/NAMESPACE/$NS/ "$ROOT/test/install/testdata/smoke/$1" | kubectl apply -n $NS -f -`, file)
}

func (c coder) promotesAndUndoes() {
	c.appliesSmoke("project.yaml")
	claim := c.keeps()
	project := func() string {
		return c.does(`volume=$(kubectl get pvc -n $NS -o jsonpath={..volumeName})
			cat $(find $(kubectl get pv $volume -o jsonpath={..hostPath.path}) -path '*/projects/shop/file')`)
	}
	assert.Contains(c.t, c.does("kubectl sandbox sync -n $NS $1", claim), "Completed: 1 added")
	assert.Equal(c.t, "kept", project())

	c.does("kubectl sandbox shell -n $NS $1 -- sh -c 'echo changed >file'", claim)
	assert.Equal(c.t, "kept", project(), "the sandbox works on a copy")
	assert.Contains(c.t, c.does("kubectl sandbox sync -n $NS $1", claim), "Completed: 0 added, 1 changed")
	assert.Equal(c.t, "changed", project())

	version := c.does("kubectl get projectversions -n $NS -o name | tail -1 | cut -d/ -f2") // they are numbered
	c.does("kubectl sandbox undo -n $NS $1", version)
	assert.Equal(c.t, "kept", project())
}

func (c coder) forksASandbox() {
	c.inits(framework.BusyboxImage, "--snapshots")
	assert.Equal(c.t, "kept", c.runsIn(c.forks(c.keeps()), "cat file"))
}

func (c coder) runsASession() {
	c.does("kubectl create rolebinding -n $NS sessions --clusterrole=omnia-sandboxes:sessions " +
		"--serviceaccount=sandbox-system:sandbox-apiserver")
	c.appliesSmoke("session.yaml")
	c.sees("Completed Succeeded", "kubectl get ags -n $NS hello -o 'jsonpath={.status.phase} {.status.outcome.result}'")
	assert.Equal(c.t, "Say hello.", c.does("kubectl sandbox logs -n $NS hello"))
}
