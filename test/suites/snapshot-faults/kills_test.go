package snapshotfaults

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/faults"
)

func survivesKills(e actor.Evaluator) {
	first := startsWithData(e, faults.TransferMiB)
	e.Does("kubectl sandbox snapshot -n $NS $1 base", first)
	k := faults.Kills{Evaluator: e, Folder: e.StoreFolder(), Want: e.RunsIn(first, faults.Checksum)}
	e.Creates("source", fmt.Sprintf(`snapshot="base", cpu=%q`, faults.SlowCPU))
	k.Source = faults.ClaimOfSession(e.Person, "source")
	faults.StartsTicking(k.Person, k.Source)
	faults.WritesData(k.Person, first, 1)

	runsAndRecovers(k, "the server", func(k faults.Kills) { killsProgram(k, framework.ServerName, first) })
	runsAndRecovers(k, "the store", func(k faults.Kills) { killsProgram(k, snapshotapi.StoreName, first) })
	runsAndRecovers(k, "the containers", func(k faults.Kills) { killsSandboxes(k, k.KillsContainer) })
	runsAndRecovers(k, "the pods", func(k faults.Kills) { killsSandboxes(k, k.KillsPod) })
}

// runsAndRecovers runs a subtest in the same namespace. Afterwards, snapshots must work and the store must have
// only "base".
func runsAndRecovers(k faults.Kills, name string, subtest func(faults.Kills)) {
	k.T.Run(name, func(t *testing.T) {
		k.World = &actor.World{Cluster: k.Cluster, T: t, NS: k.NS}
		subtest(k)
		assert.Equal(t, "base", k.Does(`kubectl get sbsnap -n $NS \
			-o 'jsonpath={.items[?(@.status.phase=="Ready")].spec.name}'`))
		faults.SeesArchives(k.Person, k.Folder, 1)

		takesAndRestores(k.Evaluator, k.Source, "again")
		k.Does("kubectl sandbox snapshots delete -n $NS again")
		faults.SeesArchives(k.Person, k.Folder, 1)
	})
}

// killsProgram kills the server or the store during a take, a restore and the deletion of another snapshot.
func killsProgram(k faults.Kills, name, smallSandbox string) {
	k.Does("kubectl sandbox snapshot -n $NS $1 deleted", smallSandbox)
	victim := k.PodOfProgram(name)
	store := faults.ProcessOf(k.Person, k.PodOfProgram(snapshotapi.StoreName), faults.ServerProgram)
	restore := holdsARestore(k)
	take := holdsATake(k)
	faults.Stops(k.Person, store)
	k.Does("kubectl sandbox snapshots delete -n $NS deleted")
	_, archives := faults.StoredFiles(k.Folder, k.NS)
	require.Len(k.T, archives, 2, "the deletion is under way")

	k.KillsPod(victim, faults.ProcessOf(k.Person, victim, faults.ServerProgram))
	for _, process := range []*os.Process{store, take.ToolServer, restore.ToolServer} {
		_ = process.Signal(syscall.SIGCONT) // the store may be dead
	}
	assert.Contains(k.T, take.Fails(), "(Interrupted)")
	assert.Equal(k.T, k.Want, restore.Succeeds())
	faults.SeesTicking(k.Person, k.Source)
	faults.SeesArchives(k.Person, k.Folder, 1)
	k.Sees("[]", `echo "[$(kubectl get sbsnap -n $NS -o 'jsonpath={.items[?(@.spec.name=="deleted")].spec.name}')]"`)
}

// killsSandboxes kills one sandbox during a take, and another during a restore.
func killsSandboxes(k faults.Kills, kill func(*corev1.Pod, *os.Process)) {
	restore := holdsARestore(k)
	take := holdsATake(k)
	kill(restore.Pod, restore.ToolServer)
	kill(take.Pod, take.ToolServer)
	assert.Contains(k.T, take.Fails(), "(Interrupted)")
	assert.Equal(k.T, k.Want, restore.Succeeds())

	const next = `from losses import after_loss
from omnia_sandboxes import Sandbox
print(after_loss(Sandbox.connect("my-agent", "source"), %q).stdout)`
	first := k.Does(k.Exports()+actor.InPython+`python3 -c "$1"`, fmt.Sprintf(next, faults.Checksum))
	assert.Equal(k.T, k.Want, first, "the source has returned to its snapshot")
}

// holdsATake starts a snapshot of the source.
func holdsATake(k faults.Kills) faults.HeldTransfer {
	return k.HoldsATakeOf("kubectl sandbox snapshot -n $NS $1 interrupted --timeout 5m")
}

// holdsARestore starts a sandbox from the snapshot. Its job prints the checksum that the first command finds.
func holdsARestore(k faults.Kills) faults.HeldTransfer {
	session := strings.ToLower(rand.Text())
	program := fmt.Sprintf(`from omnia_sandboxes import Sandbox
sandbox = Sandbox.create("my-agent", %q, snapshot="base", cpu=%q, timeout=300)
print(sandbox.commands.run(%q).stdout)
sandbox.kill(now=True)`, session, faults.SlowCPU, faults.Checksum)
	held := faults.HeldTransfer{Job: faults.Starts(k.Person, k.Exports()+actor.InPython+`python3 -c "$1"`, program)}
	name := faults.ClaimOfSession(k.Person, session)
	claim := k.Claim(k.T, k.NS, name, func(c *v1alpha1.SandboxClaim) bool { return c.Status.SandboxName != "" })
	held.Pod = &framework.Eventually(k.T, framework.PodTimeout, "the claim has a pod",
		func(ctx context.Context) ([]corev1.Pod, error) { return k.PodsOf(ctx, k.NS, claim.UID) },
		func(pods []corev1.Pod) bool { return len(pods) == 1 })[0]

	unpacked := func() int {
		files, _ := os.ReadDir(fmt.Sprintf("/proc/%d/root/data", held.ToolServer.Pid)) // it may not exist yet
		return len(files)
	}
	k.Catches("the sandbox has a part of the files", func() bool {
		var err error
		held.ToolServer, err = framework.ProcessOf(held.Pod.UID, faults.ToolsProgram)
		return err == nil && unpacked() > 0
	})
	faults.Stops(k.Person, held.ToolServer)
	require.Less(k.T, unpacked(), faults.TransferMiB<<20/faults.DataFileBytes,
		"the restore was too quick to be interrupted")
	claim = k.Claim(k.T, k.NS, name, func(c *v1alpha1.SandboxClaim) bool {
		return framework.Reason(c) == v1alpha1.ReasonRestoring
	})
	assert.Equal(k.T, v1alpha1.PhasePending, claim.Status.Phase)
	return held
}
