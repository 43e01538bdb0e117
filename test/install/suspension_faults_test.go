package install

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	suspend     = "kubectl sandbox suspend -n $NS $1"
	readyReason = `kubectl get sbclaim -n $NS $1 -o 'jsonpath={.status.conditions[?(@.type=="Ready")].reason}'`
)

// TestSuspensionFaults breaks what the suspension of a class with snapshots depends on.
func TestSuspensionFaults(t *testing.T) {
	e := installWithSnapshotLimits(t)
	t.Run("killed", func(t *testing.T) { e.in(t).suspendsDespiteKills() })
	t.Run("the store is down", func(t *testing.T) { e.in(t).suspendsWithoutTheStore() })
	t.Run("refused", func(t *testing.T) {
		e.in(t).runsInParallel(map[string]func(evaluator){
			"too large":         evaluator.isTooLargeToSuspend,
			"a damaged archive": evaluator.resumesFromADamagedArchive,
		})
	})
	t.Run("deleted namespaces leave nothing", func(t *testing.T) { e.in(t).seesAnEmptyStore() })
}

// resumes returns the checksum and the notice that the first command of the session "source" gets.
func (e evaluator) resumes() string {
	e.t.Helper()
	const program = `from losses import after_loss
from omnia_sandboxes import Sandbox
result = after_loss(Sandbox.connect("my-agent", "source"), %q)
print(result.stdout + result.notice)`
	return e.does(e.exports()+inSnapshots+`python3 -c "$1"`, fmt.Sprintf(program, checksum))
}

// startsSource returns the claim of the session "source", and the checksum of its data.
func (e evaluator) startsSource(mebibytes int, options string) (claim, want string) {
	e.t.Helper()
	e.inits("--snapshots --image " + framework.BusyboxImage)
	e.creates("source", options)
	claim = e.claimOfSession("source")
	e.writesData(claim, mebibytes)
	return claim, e.runsIn(claim, checksum)
}

func (e evaluator) suspendsDespiteKills() {
	const kept = "\nThe sandbox was suspended. All processes from before are gone. The files on its disk were kept."
	k := kills{evaluator: e, folder: e.storeFolder()}
	k.source, _ = e.startsSource(transferMiB/2, fmt.Sprintf("cpu=%q", slowCPU))
	for _, program := range []string{framework.ServerName, snapshotapi.StoreName} {
		k.runsIn(k.source, "echo $RANDOM >/data/1")
		k.want = k.runsIn(k.source, checksum)
		victim := k.podOfProgram(program)
		take := k.holdsATakeOf(suspend)
		k.killsPod(victim, k.processOf(victim, serverProgram))
		require.NoError(e.t, take.toolServer.Signal(syscall.SIGCONT))
		take.succeeds()
		assert.Equal(e.t, k.want+kept, e.resumes(), program)
		k.seesArchives(k.folder, 1)
	}

	k.runsIn(k.source, "echo unsaved >/data/1")
	take := k.holdsATakeOf(suspend)
	k.killsPod(take.pod, take.toolServer)
	assert.Contains(e.t, take.fails(), "(OriginLost)")
	assert.Regexp(e.t, "^"+k.want+"\n.*The files are back as they were in the snapshot of", e.resumes())
	k.seesArchives(k.folder, 1)
}

func (e evaluator) suspendsWithoutTheStore() {
	due, want := e.startsSource(1, "suspend_at_end=True")
	requested := e.keeps()
	e.startsTicking(requested)
	startStore := e.stopsTheStore()

	e.runsPython(`Sandbox.connect("my-agent", "source").end_after(1)`)
	assert.Regexp(e.t, `keeps running.*\(StoreUnavailable\)`, e.fails(suspend, requested))
	e.seesTicking(requested)
	e.sees("runs no more commands", "kubectl sandbox why -n $NS $1", due)

	startStore()
	e.sees("Suspended", readyReason, due)
	assert.Contains(e.t, e.resumes(), want)
}

func (e evaluator) isTooLargeToSuspend() {
	e.inits("--snapshots --image " + framework.BusyboxImage)
	e.passesSnapshotTest("test_too_large")
	e.sees("(TooLarge)", "kubectl get events -n $NS --field-selector reason=Reaped")
	e.seesArchives(e.storeFolder(), 0)
}

func (e evaluator) resumesFromADamagedArchive() {
	claim, want := e.startsSource(1, "")
	e.does(suspend, claim)
	archive, intact := e.damagesTheArchive()

	const program = `from omnia_sandboxes import Sandbox; Sandbox.connect("my-agent", "source").commands.run("true")`
	said := e.fails(e.exports()+inFullRoot+`python3 -c "$1"`, program)
	assert.Regexp(e.t, "could not be resumed, and stays suspended: .*has changed since the snapshot was taken", said)
	assert.Equal(e.t, "Suspended", e.does(readyReason, claim))

	require.NoError(e.t, os.WriteFile(archive, intact, 0o600))
	assert.Contains(e.t, e.resumes(), want)
}
