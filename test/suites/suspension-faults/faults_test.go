package suspensionfaults

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/faults"
)

const (
	suspend     = "kubectl sandbox suspend -n $NS $1"
	readyReason = `kubectl get sbclaim -n $NS $1 -o 'jsonpath={.status.conditions[?(@.type=="Ready")].reason}'`
)

// TestSuspensionFaults breaks what the suspension of a class with snapshots depends on.
func TestSuspensionFaults(t *testing.T) {
	e := faults.InstallWithSnapshotLimits(t)
	t.Run("killed", func(t *testing.T) { suspendsDespiteKills(e.In(t)) })
	t.Run("the store is down", func(t *testing.T) { suspendsWithoutTheStore(e.In(t)) })
	t.Run("refused", func(t *testing.T) {
		e.In(t).RunsInParallel(map[string]func(actor.Evaluator){
			"too large":         isTooLargeToSuspend,
			"a damaged archive": resumesFromADamagedArchive,
		})
	})
	t.Run("deleted namespaces leave nothing", func(t *testing.T) { faults.SeesAnEmptyStore(e.In(t).Person) })
}

// resumes returns the checksum and the notice that the first command of the session "source" gets.
func resumes(e actor.Evaluator) string {
	e.T.Helper()
	const program = `from losses import after_loss
from omnia_sandboxes import Sandbox
result = after_loss(Sandbox.connect("my-agent", "source"), %q)
print(result.stdout + result.notice)`
	return e.Does(e.Exports()+actor.InPython+`python3 -c "$1"`, fmt.Sprintf(program, faults.Checksum))
}

// startsSource returns the claim of the session "source", and the checksum of its data.
func startsSource(e actor.Evaluator, mebibytes int, options string) (claim, want string) {
	e.T.Helper()
	e.Inits("--snapshots --image " + framework.BusyboxImage)
	e.Creates("source", options)
	claim = faults.ClaimOfSession(e.Person, "source")
	faults.WritesData(e.Person, claim, mebibytes)
	return claim, e.RunsIn(claim, faults.Checksum)
}

func suspendsDespiteKills(e actor.Evaluator) {
	const kept = "\nThe sandbox was suspended. All processes from before are gone. The files on its disk were kept."
	k := faults.Kills{Evaluator: e, Folder: e.StoreFolder()}
	k.Source, _ = startsSource(e, faults.TransferMiB/2, fmt.Sprintf("cpu=%q", faults.SlowCPU))
	for _, program := range []string{framework.ServerName, snapshotapi.StoreName} {
		k.RunsIn(k.Source, "echo $RANDOM >/data/1")
		k.Want = k.RunsIn(k.Source, faults.Checksum)
		victim := k.PodOfProgram(program)
		take := k.HoldsATakeOf(suspend)
		k.KillsPod(victim, faults.ProcessOf(k.Person, victim, faults.ServerProgram))
		require.NoError(e.T, take.ToolServer.Signal(syscall.SIGCONT))
		take.Succeeds()
		assert.Equal(e.T, k.Want+kept, resumes(e), program)
		faults.SeesArchives(k.Person, k.Folder, 1)
	}

	k.RunsIn(k.Source, "echo unsaved >/data/1")
	take := k.HoldsATakeOf(suspend)
	k.KillsPod(take.Pod, take.ToolServer)
	assert.Contains(e.T, take.Fails(), "(OriginLost)")
	assert.Regexp(e.T, "^"+k.Want+"\n.*The files are back as they were in the snapshot of", resumes(e))
	faults.SeesArchives(k.Person, k.Folder, 1)
}

func suspendsWithoutTheStore(e actor.Evaluator) {
	due, want := startsSource(e, 1, "suspend_at_end=True")
	requested := e.Keeps()
	faults.StartsTicking(e.Person, requested)
	startStore := faults.StopsTheStore(e.Person)

	e.RunsPython(`Sandbox.connect("my-agent", "source").end_after(1)`)
	assert.Regexp(e.T, `keeps running.*\(StoreUnavailable\)`, e.Fails(suspend, requested))
	faults.SeesTicking(e.Person, requested)
	e.Sees("runs no more commands", "kubectl sandbox why -n $NS $1", due)

	startStore()
	e.Sees("Suspended", readyReason, due)
	assert.Contains(e.T, resumes(e), want)
}

func isTooLargeToSuspend(e actor.Evaluator) {
	e.Inits("--snapshots --image " + framework.BusyboxImage)
	e.PassesSnapshotTest("test_too_large")
	faults.SeesArchives(e.Person, e.StoreFolder(), 0)
}

func resumesFromADamagedArchive(e actor.Evaluator) {
	claim, want := startsSource(e, 1, "")
	e.Does(suspend, claim)
	archive, intact := faults.DamagesTheArchive(e.Person)

	const program = `from omnia_sandboxes import Sandbox; Sandbox.connect("my-agent", "source").commands.run("true")`
	said := e.Fails(e.Exports()+actor.InPython+`python3 -c "$1"`, program)
	assert.Regexp(e.T, "could not be resumed, and stays suspended: .*has changed since the snapshot was taken", said)
	assert.Equal(e.T, "Suspended", e.Does(readyReason, claim))

	require.NoError(e.T, os.WriteFile(archive, intact, 0o600))
	assert.Contains(e.T, resumes(e), want)
}
