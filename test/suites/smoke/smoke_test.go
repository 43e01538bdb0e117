package smoke

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// TestSmoke is one pass through the product on one installation. It is part of `make test`, so it must pass on a
// machine of any speed: it waits for states, and never judges how long something took.
func TestSmoke(t *testing.T) {
	actor.NewCoder(t).RunsInParallel(map[string]func(actor.Coder){
		"from an acquire to a command": acquiresAndReleases,
		"the network is closed":        isIsolated,
		"there are no privileges":      isUnprivileged,
		"a Connection":                 usesAConnection,
		"a promotion and its undo":     promotesAndUndoes,
		"a proposal":                   approvesAndPulls,
		"an agent session":             runsASession,
		"a fork":                       forksASandbox,
		"a reused pod":                 reusesAPod,
		"E2B's SDK":                    actor.Coder.UsesOlderE2B,
	})
}

// computes runs a command that prints 42 through the gateway, with this token or key. It returns the status and the
// body of the response.
func computes(a actor.Agent, credential string) string {
	caller := framework.ToolCaller{Client: actor.DirectClient, Token: credential}
	said, _ := caller.Run(a.T.Context(), a.URL(), "echo $((6 * 7))") // the error only repeats the response
	return said
}

func acquiresAndReleases(c actor.Coder) {
	c.Inits(framework.BusyboxImage, "")
	claim := c.Asks("s")
	c.Sees("Bound", "kubectl get sbclaim -n $NS $1 -o jsonpath={.status.phase}", claim)
	a := c.WithToken()
	const ran = `"stdout":"42\n"`
	assert.Contains(c.T, computes(a, a.Token), ran)

	c.ServiceAccount(c.T, c.NS, "stranger")
	stranger := c.Does("kubectl create token -n $NS stranger --audience=sandbox-gateway")
	assert.Contains(c.T, computes(a, stranger), "is not the ServiceAccount of AgentRuntime")

	key := regexp.MustCompile(`e2b_\w+`).FindString(c.Does("kubectl sandbox key create -n $NS"))
	names, isKey := callertoken.ReadKey(key)
	require.True(c.T, isKey, key)
	assert.Contains(c.T, computes(a, key), ran)
	assert.Regexp(c.T, "^401 ", computes(a, names.New()), "the same key with another secret")

	c.Does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"releaseGrace": "1s"}}}'`)
	c.Inits(framework.BusyboxImage, "--pool 0")
	c.Does("kubectl sandbox release -n $NS $1", claim)
	c.Sees("No resources found", "kubectl get -n $NS sbclaim,sbx,pods,services,networkpolicies")
}

func usesAConnection(c actor.Coder) {
	c.Inits(framework.DebianImage, "")
	c.Create(c.T, framework.TrackerSecret(c.NS))
	c.Does("kubectl sandbox allow -n $NS $1 --secret tracker --ca-file $2", framework.TrackerHost, c.Hosts.CAFile)
	claim := c.Keeps()
	const inSandbox = `kubectl sandbox shell -n $NS $1 -- sh -c "$2"`
	c.Sees(`{"user":"robot"}`, inSandbox, claim, "curl -sS https://"+framework.TrackerHost+"/v1/me")
	c.Sees("Could not resolve host", inSandbox, claim, "curl -sS https://"+framework.FilesHost+" 2>&1 || true")

	environment := c.Does(inSandbox, claim, "env")
	assert.Contains(c.T, environment, "SSL_CERT_FILE=")
	assert.NotContains(c.T, environment, framework.TrackerToken)
}

// applies applies a file of testdata to the person's namespace.
func applies(p actor.Person, file string) {
	p.T.Helper()
	p.Does(`sed s/NAMESPACE/$NS/ "$TESTDATA/$1" | kubectl apply -n $NS -f -`, file)
}

func promotesAndUndoes(c actor.Coder) {
	applies(c.Person, "project.yaml")
	claim := c.Keeps()
	project := func() string {
		return c.Does(`volume=$(kubectl get pvc -n $NS -o jsonpath={..volumeName})
			cat $(find $(kubectl get pv $volume -o jsonpath={..hostPath.path}) -path '*/projects/shop/file')`)
	}
	assert.Contains(c.T, c.Does("kubectl sandbox sync -n $NS $1", claim), "Completed: 1 added")
	assert.Equal(c.T, "kept", project())

	c.Does("kubectl sandbox shell -n $NS $1 -- sh -c 'echo changed >file'", claim)
	assert.Equal(c.T, "kept", project(), "the sandbox works on a copy")
	assert.Contains(c.T, c.Does("kubectl sandbox sync -n $NS $1", claim), "Completed: 0 added, 1 changed")
	assert.Equal(c.T, "changed", project())

	version := c.Does("kubectl get projectversions -n $NS -o name | tail -1 | cut -d/ -f2") // they are numbered
	c.Does("kubectl sandbox undo -n $NS $1", version)
	assert.Equal(c.T, "kept", project())
}

func forksASandbox(c actor.Coder) {
	c.Inits(framework.BusyboxImage, "")
	assert.Equal(c.T, "kept", c.RunsIn(c.Forks(c.Keeps()), "cat file"))
}

func reusesAPod(c actor.Coder) {
	c.Inits(framework.BusyboxImage, "--reuse --max-sandboxes 1")
	first := c.PodOfClaim(c.Keeps())
	c.Does("kubectl delete sbclaim -n $NS --all")
	assert.Contains(c.T, c.WithToken().RunsInSession("next", "ls; echo empty"), `"stdout":"empty\n"`)
	assert.Equal(c.T, "pod/"+first.Name, c.Does("kubectl get pods -n $NS -o name"))
}

func runsASession(c actor.Coder) {
	c.Does("kubectl create rolebinding -n $NS sessions --clusterrole=omnia-sandboxes:sessions " +
		"--serviceaccount=sandbox-system:sandbox-apiserver")
	applies(c.Person, "session.yaml")
	c.Sees("Completed Succeeded", "kubectl get ags -n $NS hello -o 'jsonpath={.status.phase} {.status.outcome.result}'")
	assert.Equal(c.T, "Say hello.", c.Does("kubectl sandbox logs -n $NS hello"))
}

func approvesAndPulls(c actor.Coder) {
	checkout := c.PushesProject()
	exports := c.WithToken().Exports()
	proposal := c.RunsAgent(exports, "sed -i s/1/one/ src/numbers; echo x >notes; echo x >test.log")
	c.Sees("No resources found", "kubectl get -n $NS sbclaim,pods")
	approver := c.As("ann", "omnia-sandboxes:approver")
	printed, digest := approver.ReviewsProposal("shop")
	assert.Regexp(c.T, `(?s)A  notes\n.*M  src/numbers\n.*-1\n\+one\n.*1 ignored`, printed)
	approver.Prints("kubectl sandbox approve -n $NS $1 --expect $2 src/ --reason 'no notes'", proposal, digest)
	assert.Equal(c.T, "PartlyApproved|system:serviceaccount:"+c.NS+":ann|no notes|notes",
		c.RunsAgent(exports, "--wait", proposal))
	approver.Prints("kubectl sandbox project pull -n $NS shop $1", checkout)
	assert.Equal(c.T, "M src/numbers", c.Does("git -C $1 status --short", checkout))
}
