// Package property plays agents, people and time at random against the real registry and controllers, on a real etcd
// and fake nodes, and checks each claim's history against the guarantees in docs/contributing/guarantees.md. The two
// servers run inside the test's own process, because the test sets their clock. Individual cases are left to each
// package's own tests.
//
// What it checks is written down anew here, naively, and asks nothing of internal/decision/lifecycle: else it would check that the
// rules are what they are.
package property

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/component-base/metrics/testutil"
	"pgregory.net/rapid"

	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// defaults are rapid's flags as they suit a test in which each step takes a while. What a run does depends on more than
// its seed, so it is not made smaller once it has failed, and the history that it prints is what to go by.
var defaults = map[string]string{"rapid.checks": "6", "rapid.steps": "60", "rapid.shrinktime": "0s", "rapid.nofailfile": "true"}

var showHistory = flag.Bool("history", false, "show what happened also where no promise was broken")

func TestMain(m *testing.M) {
	for name, value := range defaults {
		if err := flag.Set(name, value); err != nil {
			fmt.Fprintln(os.Stderr, "setting", name, err)
			os.Exit(1)
		}
	}
	os.Exit(m.Run()) // the command line's flags are read here, and go before
}

func TestClaimsKeepTheirPromises(t *testing.T) { checkWorlds(t, false) }

// Fake nodes restart no container, so these worlds have real pods.
func TestClaimsKeepTheirPromises_InReusedPods(t *testing.T) {
	require.NoError(t, framework.Get(t).LoadNamedImages(t.Context()))
	checkWorlds(t, true)
	cleaned, err := testutil.GetCounterMetricValue(metrics.CleanedPods)
	require.NoError(t, err)
	require.Positive(t, cleaned)
	t.Logf("pods were cleaned %v times", cleaned)
}

func checkWorlds(t *testing.T, reuse bool) {
	cluster := framework.Get(t)
	clock := newPassingClock(t)
	servers := startServers(t, cluster, clock)
	cluster.AwaitCollector(t)
	var failed bool
	rapid.Check(t, func(rt *rapid.T) {
		if failed {
			rt.Fatal("it failed already: its history stands above")
		}
		w := newWorld(t, cluster, servers, clock, rt, reuse)
		defer func() {
			failed = rt.Failed() || w.events.firstFault() != ""
			w.end(failed)
		}()
		actions := w.actions()
		if reuse {
			w.resetClock(rt)
			actions["end a task"] = w.endTask
			actions["end a task, too"] = w.endTask
		}
		rt.Repeat(actions)
		w.settle(rt, "at the end")
	})
}
