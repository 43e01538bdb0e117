package hosts

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// TestHosts gives real sandboxes lists of hosts. The isolation suite has the guarantees for each replica of the proxy.
func TestHosts(t *testing.T) {
	e := actor.NewEvaluator(t)
	// E2B's create gives up within a minute, so it must not compete with the other subtests for the node.
	t.Run("E2B's SDK", func(t *testing.T) { usesE2B(e.In(t)) })
	passes := func(flags, class string) func(actor.Evaluator) {
		return func(e actor.Evaluator) {
			initsWithTwoHosts(e, flags)
			e.PassesUnittest("test_hosts." + class)
		}
	}
	t.Run("a batch", func(t *testing.T) { passes("--allow '*.many.example.com'", "BatchTest")(e.In(t)) })
	e.RunsInParallel(map[string]func(actor.Evaluator){
		"install, then cut the network": passes("", "InstallTest"),
		"templates, forks and new pods": passes("--snapshots --pool 1", "LifetimeTest"),
		"reused pods":                   passes("--reuse", "ReuseTest"),
		"the plugin":                    usesThePlugin,
	})
}

func initsWithTwoHosts(e actor.Evaluator, flags string) {
	e.Inits(flags + " --allow packages.example.com --allow " + framework.TrackerHost + " --ca-file " + e.CAFile)
}

func usesE2B(e actor.Evaluator) {
	node, err := e.InstallE2BClients(e.T.Context())
	e.Needs(err)
	initsWithTwoHosts(e, "--e2b")
	e.Passes(e.WithKey()+"timeout 600 $1 --test --test-reporter=spec hosts.test.js", node)
}

func usesThePlugin(e actor.Evaluator) {
	initsWithTwoHosts(e, "")
	const run = "kubectl sandbox run -n $NS --hosts=$1 -- curl -sS http://" + framework.TrackerHost
	assert.Contains(e.T, e.Does(run, framework.TrackerHost), "who are you?")
	assert.Contains(e.T, e.Fails(run, ""), "Could not resolve host")
	assert.Contains(e.T, e.Fails(run, "other.example.com"), "no Connection of the sandbox allows other.example.com")

	e.Creates("chat", "")
	const set = "kubectl sandbox set-hosts -n $NS chat $1"
	assert.Contains(e.T, e.Fails(set, ""), "give either hosts, --none or --all")
	assert.Contains(e.T, e.Prints(set, "--none"), "now reaches no host")
	assert.Contains(e.T, e.Prints(set, framework.TrackerHost), "now reaches only "+framework.TrackerHost)
	claim := e.RunsPython(`print(Sandbox.connect("my-agent", "chat").get_info().claim)`)
	assert.Regexp(e.T, claim+".*hosts=1", e.Prints("kubectl sandbox ls -n $NS"))
	assert.Contains(e.T, e.Prints("kubectl sandbox why -n $NS $1", claim), "list allows only "+framework.TrackerHost)
}
