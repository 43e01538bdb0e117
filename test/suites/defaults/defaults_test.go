package defaults

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const (
	initApply = "kubectl sandbox init -n $NS --apply "
	poolSize  = "kubectl get sandboxpool -n $NS my-agent-shell -o jsonpath={.status.readyReplicas}"
	// stickyOrPrivate fails if Ruby finds no temporary folder.
	stickyOrPrivate = "rm -rf /tmp/*; ruby -rtmpdir -e 'Dir.mktmpdir { |d| puts File.dirname(d) }' 2>&1"
	pipInstalls     = "pip install --quiet --no-index --dry-run pip 2>/dev/null && echo installs"
	// fetches ignores proxy variables.
	fetches = `python3 -c "import http.client as h; c = h.HTTPSConnection('` + doubles.PackagesHost +
		`'); c.request('GET', '/'); c.getresponse(); print('reached')"`
)

// TestDefaults uses what init writes without flags, and then adds one flag at a time.
func TestDefaults(t *testing.T) {
	e := actor.NewEvaluator(t)
	require.NoError(t, e.LoadScriptingImage(t.Context()))
	e.RunsInParallel(map[string]func(actor.Evaluator){
		"without flags":           worksWithoutFlags,
		"one flag at a time":      grows,
		"a project":               gainsAProject,
		"a pause with --e2b":      keepsTheDisk,
		"the namespace's admin":   needsOneRole,
		"a refusal by the server": writesNothing,
	})
}

func inits(e actor.Evaluator, flags string) string {
	e.T.Helper()
	return e.Does(initApply + flags)
}

func worksWithoutFlags(e actor.Evaluator) {
	inits(e, "--image "+framework.ScriptingImage)
	e.Sees("1", poolSize)
	free := e.Does("kubectl get sbx -n $NS -o jsonpath={.items[0].metadata.name}")
	claim := e.KeepsAfter("echo kept >file; head -c 1200M /dev/zero >/tmp/large; python3 -c 'bytearray(1 << 30)'")
	assert.Equal(e.T, free, e.Does("kubectl get sbclaim -n $NS $1 -o jsonpath={.status.sandboxName}", claim))
	assert.Equal(e.T, "/tmp/.tmp", e.RunsIn(claim, stickyOrPrivate))
	assert.Equal(e.T, "sandbox\nkept", e.RunsIn(e.Forks(claim), "hostname; cat file"))
	assert.Contains(e.T, e.Prints("kubectl sandbox suspend -n $NS $1", claim), "suspended")
}

func grows(e actor.Evaluator) {
	inits(e, "--image "+framework.ScriptingImage)
	inits(e, "--allow "+doubles.PackagesHost+" --ca-file "+e.CAFile)
	before := e.Keeps()
	assert.Equal(e.T, "reached\ninstalls", e.RunsIn(before, fetches+"; "+pipInstalls))

	e.Does("kubectl sandbox snapshot -n $NS $1 base", before)
	assert.Contains(e.T, e.Fails(initApply+"--full-root"), "could no longer be used: base")
	e.Does("kubectl delete sandboxsnapshots -n $NS --all")

	e.Does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p 'spec: {sandbox: {idleTimeout: 2h}}'`)
	assert.Contains(e.T, inits(e, "--full-root"), "spec.fullRoot: true")
	assert.Equal(e.T, "SandboxPool my-agent-shell changed:\n  spec.replicas: 2", inits(e, "--pool 2"))
	e.Sees("2", poolSize)

	after := e.Keeps()
	assert.Equal(e.T, "root\n/work\nreached\ninstalls\n/tmp",
		e.RunsIn(after, "whoami; pwd; "+fetches+"; "+pipInstalls+"; "+stickyOrPrivate))
	assert.Equal(e.T, "kept", e.RunsIn(e.Forks(after), "cat file"))
	assert.Equal(e.T, "kept", e.RunsIn(before, "cat file"), "the earlier sandbox still runs")
	assert.Equal(e.T, "2h", e.Does("kubectl get agentruntime -n $NS my-agent -o jsonpath={..sandbox.idleTimeout}"))
}

func gainsAProject(e actor.Evaluator) {
	inits(e, "--root --image "+framework.ScriptingImage)
	before := e.Keeps()
	assert.Equal(e.T, "/tmp", e.RunsIn(before, stickyOrPrivate))
	assert.Contains(e.T, inits(e, "--root=false --project shop"), "SandboxClass my-agent-shell-2 created")
	inits(e, "--memory 1Gi")
	assert.Contains(e.T, e.Does("kubectl sandbox sync -n $NS $1", e.Keeps()), "review")
	assert.Equal(e.T, "kept", e.RunsIn(before, "cat file"))
}

func keepsTheDisk(e actor.Evaluator) {
	inits(e, "--e2b --disk 200Mi --image "+framework.ScriptingImage)
	assert.Equal(e.T, "/home/user/a /tmp/a /workspace/a\nthe limit holds", e.RunsPython(`
sandbox = Sandbox.create("my-agent")
sandbox.commands.run("touch ~/a /tmp/a /workspace/a")
sandbox.suspend()
print(sandbox.commands.run("ls ~/a /tmp/a /workspace/a | xargs").stdout, end="")
filled = sandbox.commands.run("while head -c 10M /dev/zero >>~/large; do sleep 0.1; done", timeout=120)
print("the limit holds" if not filled.timed_out and "200" in filled.notice else filled)`))
}

func needsOneRole(e actor.Evaluator) {
	const line = initApply + "--allow a.example.com --image " + framework.ScriptingImage
	admin := e.As("ann", "admin")
	grant := regexp.MustCompile("kubectl create rolebinding .*").FindString(admin.Fails(line))
	require.NotEmpty(e.T, grant)
	assert.Contains(e.T, e.Prints("kubectl get -n $NS sbc,sandboxpools,connections,agentruntimes,toolregistries"), "No resources")
	assert.NotContains(e.T, e.Does("kubectl get serviceaccounts -n $NS"), "facade")

	e.Does(grant)
	admin.Sees("SandboxPool my-agent-shell created", line)
	e.As("bob", "omnia-sandboxes:setup").Sees("SandboxPool my-agent-shell deleted", initApply+"--project shop --internet")
}

// writesNothing has an object after the first refused, by a rule that init does not know.
func writesNothing(e actor.Evaluator) {
	inits(e, "--pool 0 --image "+framework.ScriptingImage)
	e.Does("kubectl create quota none -n $NS --hard=persistentvolumeclaims=0")
	e.Sees("0", "kubectl get quota none -n $NS -o jsonpath={.status.hard.persistentvolumeclaims}")
	assert.Contains(e.T, e.Fails(initApply+"--allow a.example.com --project shop"), "nothing was changed")
	assert.Equal(e.T, "sandboxclass.sandbox.omnia/my-agent-shell",
		e.Does("kubectl get -n $NS sbc,connections,sandboxprojects -o name"))
}
