package snapshots

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// TestSnapshots takes, restores and forks snapshots in real pods, through the Python package and the plugin.
func TestSnapshots(t *testing.T) {
	e := actor.NewEvaluator(t)
	require.NoError(t, e.LoadBusyboxImage(t.Context()))
	e.RunsInParallel(map[string]func(actor.Evaluator){
		"three forks of PostgreSQL": actor.Evaluator.ForksADatabase,
		"suspensions":               suspendsWithTheDisk,
		"another runtime":           keepsRuntimesApart,
		"a pool":                    restoresIntoAPool,
		"a class without root":      forksWithoutRoot,
		"a lost container and pod":  returnsToASnapshot,
		"the plugin":                usesThePluginForSnapshots,
		"the store is out of reach": cannotReachTheStore,
	})
}

func suspendsWithTheDisk(e actor.Evaluator) { e.PassesWithPackagesAndLeavesNothing("test_suspensions") }

func keepsRuntimesApart(e actor.Evaluator) {
	e.Inits("--snapshots --image " + framework.BusyboxImage)
	e.Inits("other --snapshots --image " + framework.BusyboxImage)
	e.PassesSnapshotTest("test_runtimes")
}

func restoresIntoAPool(e actor.Evaluator) {
	e.Inits("--snapshots --pool 2 --memory 512Mi")
	e.Sees("2", "kubectl get sbp -n $NS -o jsonpath={..status.readyReplicas}")
	e.PassesSnapshotTest("test_pool")
}

func forksWithoutRoot(e actor.Evaluator) {
	e.Does("kubectl label --overwrite namespace $NS pod-security.kubernetes.io/enforce=restricted")
	e.Does("kubectl sandbox init -n $NS --apply --pool 0 --snapshots --image $1", framework.DebianImage)
	e.PassesSnapshotTest("test_without_root")
}

func returnsToASnapshot(e actor.Evaluator) {
	e.Inits("--snapshots")
	e.PatchesClass("spec: {filesystem: {scratch: [{name: scratch, mountPath: /scratch, sizeLimit: 64Mi}]}}")
	e.PassesSnapshotTest("test_returns")
}

func usesThePluginForSnapshots(e actor.Evaluator) {
	const (
		shell  = `kubectl sandbox shell -n $NS $1 -- sh -c "$2"`
		stdout = " 2>progress-$NS || { cat progress-$NS; false; }"
	)
	e.Does("kubectl sandbox init -n $NS --apply --pool 0 --snapshots --image $1", framework.BusyboxImage)
	assert.Contains(e.T, e.Does("kubectl sandbox snapshots -n $NS"), "There are no snapshots")
	source := e.Keeps()
	id := e.Does("kubectl sandbox snapshot -n $NS $1 base --keep"+stdout, source)
	assert.Regexp(e.T, `(?m)^base +`+id+` +\d.* never$`, e.Prints("kubectl sandbox snapshots -n $NS"))
	assert.Regexp(e.T, id+` +base +my-agent +\S+ +Ready +\d`, e.Prints("kubectl get sbsnap -n $NS"))

	e.Does(shell, source, "echo later >file")
	assert.Regexp(e.T, "(?m)^kept$", e.Prints("kubectl sandbox run -n $NS --snapshot base -- cat file"))
	forks := strings.Fields(e.Does("kubectl sandbox fork -n $NS $1 --count 2"+stdout, source))
	require.Len(e.T, forks, 2)
	for _, fork := range forks {
		assert.Equal(e.T, "later", e.Does(shell, fork, "cat file; echo fork >file"))
	}
	assert.Equal(e.T, "later", e.Does(shell, source, "cat file"))
	assert.Contains(e.T, e.Prints("kubectl sandbox why -n $NS $1", forks[0]), "snapshot=snap-")

	e.Does("kubectl sandbox suspend -n $NS $1", source)
	assert.Regexp(e.T, "Saved: .* as snapshot snap-", e.Prints("kubectl sandbox why -n $NS $1", source))
	assert.Equal(e.T, "later", e.Does(shell, e.Forks(source), "cat file"))

	assert.Equal(e.T, "snapshot base is deleted", e.Does("kubectl sandbox snapshots delete -n $NS base"))
	assert.Contains(e.T, e.Fails("kubectl sandbox run -n $NS --snapshot base -- true"), `has no snapshot "base"`)
}

func cannotReachTheStore(e actor.Evaluator) {
	e.Inits("--snapshots --image " + framework.BusyboxImage)
	claim := e.Keeps()
	e.Does("kubectl sandbox snapshot -n $NS $1", claim) // the store reaches the sandbox
	sandbox := e.PodOfClaim(claim)
	store := e.PodOfProgram(snapshotapi.StoreName).Status.PodIP
	service := e.Does("kubectl get service -n sandbox-system $1 -o jsonpath={.spec.clusterIP}", snapshotapi.StoreName)

	for _, address := range []string{store + ":8080", service + ":8080", store + ":8081"} {
		e.AwaitsOutcome("the sandbox to "+address, actor.Connection{From: sandbox, To: address}, "blocked")
	}
	e.Does(actor.OpenNamespace)
	e.AwaitsOutcome("with all egress, the sandbox to the metrics",
		actor.Connection{From: sandbox, To: store + ":8081"}, "connected")
	e.AwaitsOutcome("with all egress, the sandbox to the orders",
		actor.Connection{From: sandbox, To: store + ":8080"}, "blocked")
}
