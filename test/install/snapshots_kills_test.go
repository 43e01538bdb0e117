package install

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// serverProgram runs the server and the store, and toolsProgram a sandbox's tool server.
	serverProgram = "sandbox-apiserver"
	toolsProgram  = "sandbox-tools"

	// With slowCPU, a transfer of transferMiB takes seconds. A test that looks every transferPoll catches it under way.
	slowCPU      = "100m"
	transferMiB  = 48
	transferPoll = 20 * time.Millisecond
)

// kills interrupts transfers in a namespace that has the snapshot "base".
type kills struct {
	evaluator
	// folder is the store's volume, and want the checksum of the snapshot's data.
	folder, want string
	// source is the claim of a slow sandbox that has started from the snapshot.
	source string
}

func (e evaluator) survivesKills() {
	first := e.startsWithData(transferMiB)
	e.does("kubectl sandbox snapshot -n $NS $1 base", first)
	k := kills{evaluator: e, folder: e.storeFolder(), want: e.runsIn(first, checksum)}
	e.creates("source", fmt.Sprintf(`snapshot="base", cpu=%q`, slowCPU))
	k.source = e.claimOfSession("source")
	k.startsTicking(k.source)
	k.writesData(first, 1)

	k.run("the server", func(k kills) { k.killsProgram(framework.ServerName, first) })
	k.run("the store", func(k kills) { k.killsProgram(snapshotapi.StoreName, first) })
	k.run("the containers", func(k kills) { k.killsSandboxes(k.killsContainer) })
	k.run("the pods", func(k kills) { k.killsSandboxes(k.killsPod) })
}

// run runs a subtest in the same namespace. Afterwards, snapshots must work and the store must have only "base".
func (k kills) run(name string, subtest func(kills)) {
	k.t.Run(name, func(t *testing.T) {
		k.world = &world{Cluster: k.Cluster, t: t, namespace: k.namespace}
		subtest(k)
		assert.Equal(t, "base", k.does(`kubectl get sbsnap -n $NS \
			-o 'jsonpath={.items[?(@.status.phase=="Ready")].spec.name}'`))
		k.seesArchives(k.folder, 1)

		k.takesAndRestores(k.source, "again")
		k.does("kubectl sandbox snapshots delete -n $NS again")
		k.seesArchives(k.folder, 1)
	})
}

// killsProgram kills the server or the store during a take, a restore and the deletion of another snapshot.
func (k kills) killsProgram(name, smallSandbox string) {
	k.does("kubectl sandbox snapshot -n $NS $1 deleted", smallSandbox)
	victim := k.podOfProgram(name)
	store := k.processOf(k.podOfProgram(snapshotapi.StoreName), serverProgram)
	restore := k.holdsARestore()
	take := k.holdsATake()
	k.stops(store)
	k.does("kubectl sandbox snapshots delete -n $NS deleted")
	_, archives := storedFiles(k.folder, k.namespace)
	require.Len(k.t, archives, 2, "the deletion is under way")

	k.killsPod(victim, k.processOf(victim, serverProgram))
	for _, process := range []*os.Process{store, take.toolServer, restore.toolServer} {
		_ = process.Signal(syscall.SIGCONT) // the store may be dead
	}
	assert.Contains(k.t, take.fails(), "(Interrupted)")
	assert.Equal(k.t, k.want, restore.succeeds())
	k.seesTicking(k.source)
	k.seesArchives(k.folder, 1)
	k.sees("[]", `echo "[$(kubectl get sbsnap -n $NS -o 'jsonpath={.items[?(@.spec.name=="deleted")].spec.name}')]"`)
}

// killsSandboxes kills one sandbox during a take, and another during a restore.
func (k kills) killsSandboxes(kill func(*corev1.Pod, *os.Process)) {
	restore := k.holdsARestore()
	take := k.holdsATake()
	kill(restore.pod, restore.toolServer)
	kill(take.pod, take.toolServer)
	assert.Contains(k.t, take.fails(), "(Interrupted)")
	assert.Equal(k.t, k.want, restore.succeeds())

	const next = `from losses import after_loss
from omnia_sandboxes import Sandbox
print(after_loss(Sandbox.connect("my-agent", "source"), %q).stdout)`
	first := k.does(k.exports()+inSnapshots+`python3 -c "$1"`, fmt.Sprintf(next, checksum))
	assert.Equal(k.t, k.want, first, "the source has returned to its snapshot")
}

func (k kills) killsContainer(_ *corev1.Pod, process *os.Process) {
	require.NoError(k.t, process.Kill())
}

// killsPod gives the process no time to clean up. A new pod also starts without the kubelet's back-off.
func (k kills) killsPod(pod *corev1.Pod, process *os.Process) {
	require.NoError(k.t, process.Kill())
	require.NoError(k.t, k.Client.Delete(k.t.Context(), pod))
}

// heldTransfer is a caller's take or restore. It is partly done, and stays so while its tool server is stopped.
type heldTransfer struct {
	*job
	pod        *corev1.Pod
	toolServer *os.Process
}

// holdsATake starts a snapshot of the source.
func (k kills) holdsATake() heldTransfer {
	return k.holdsATakeOf("kubectl sandbox snapshot -n $NS $1 interrupted --timeout 5m")
}

// holdsATakeOf starts a script that takes a snapshot of the claim $1.
func (k kills) holdsATakeOf(script string) heldTransfer {
	held := heldTransfer{pod: k.podOfClaim(k.source)}
	held.toolServer = k.processOf(held.pod, toolsProgram)
	held.job = k.starts(script, k.source)
	k.catches("the store has a part of the archive", func() bool {
		unfinished, _ := storedFiles(k.folder, k.namespace)
		if len(unfinished) != 1 {
			return false
		}
		info, err := os.Stat(unfinished[0])
		return err == nil && info.Size() > 0
	})
	k.stops(held.toolServer)
	return held
}

// holdsARestore starts a sandbox from the snapshot. Its job prints the checksum that the first command finds.
func (k kills) holdsARestore() heldTransfer {
	session := strings.ToLower(rand.Text())
	program := fmt.Sprintf(`from omnia_sandboxes import Sandbox
sandbox = Sandbox.create("my-agent", %q, snapshot="base", cpu=%q, timeout=300)
print(sandbox.commands.run(%q).stdout)
sandbox.kill(now=True)`, session, slowCPU, checksum)
	held := heldTransfer{job: k.starts(k.exports()+inFullRoot+`python3 -c "$1"`, program)}
	name := k.claimOfSession(session)
	claim := k.Claim(k.t, k.namespace, name, func(c *v1alpha1.SandboxClaim) bool { return c.Status.SandboxName != "" })
	held.pod = &framework.Eventually(k.t, framework.PodTimeout, "the claim has a pod",
		func(ctx context.Context) ([]corev1.Pod, error) { return k.PodsOf(ctx, k.namespace, claim.UID) },
		func(pods []corev1.Pod) bool { return len(pods) == 1 })[0]

	unpacked := func() int {
		files, _ := os.ReadDir(fmt.Sprintf("/proc/%d/root/data", held.toolServer.Pid)) // it may not exist yet
		return len(files)
	}
	k.catches("the sandbox has a part of the files", func() bool {
		var err error
		held.toolServer, err = framework.ProcessOf(held.pod.UID, toolsProgram)
		return err == nil && unpacked() > 0
	})
	k.stops(held.toolServer)
	require.Less(k.t, unpacked(), transferMiB<<20/dataFileBytes, "the restore was too quick to be interrupted")
	claim = k.Claim(k.t, k.namespace, name, func(c *v1alpha1.SandboxClaim) bool {
		return framework.Reason(c) == v1alpha1.ReasonRestoring
	})
	assert.Equal(k.t, v1alpha1.PhasePending, claim.Status.Phase)
	return held
}

func (k kills) catches(what string, happened func() bool) {
	k.t.Helper()
	check := func(context.Context) (bool, error) { return happened(), nil }
	require.NoError(k.t, wait.PollUntilContextTimeout(k.t.Context(), transferPoll, framework.PodTimeout, true, check), what)
}

// stops stops a process until it gets SIGCONT, or the test ends.
func (p person) stops(process *os.Process) {
	p.t.Helper()
	require.NoError(p.t, process.Signal(syscall.SIGSTOP))
	p.t.Cleanup(func() { _ = process.Signal(syscall.SIGCONT) }) // it may be dead
}

func (p person) processOf(pod *corev1.Pod, program string) *os.Process {
	p.t.Helper()
	process, err := framework.ProcessOf(pod.UID, program)
	require.NoError(p.t, err)
	return process
}

// claimOfSession waits until a session has a claim, and returns its name.
func (p person) claimOfSession(session string) string {
	p.t.Helper()
	const name = `kubectl get sbclaim -n $NS -o "jsonpath={.items[?(@.spec.sessionID=='$1')].metadata.name}"`
	return p.sees("my-agent", name, session)
}

// job is a script that runs in the background.
type job struct {
	t      *testing.T
	cmd    *exec.Cmd
	output bytes.Buffer
}

func (p person) starts(script string, args ...string) *job {
	p.t.Helper()
	j := &job{t: p.t, cmd: p.command(p.t.Context(), script, args...)}
	j.cmd.Stdout = &j.output
	j.cmd.Stderr = &j.output
	require.NoError(p.t, j.cmd.Start())
	p.t.Cleanup(func() {
		_ = j.cmd.Wait() // the end of the test's context kills it
		p.t.Log(j.output.String())
	})
	return j
}

// succeeds and fails wait for the job's end, and return its output.
func (j *job) succeeds() string {
	j.t.Helper()
	require.NoError(j.t, j.cmd.Wait())
	return strings.TrimSpace(j.output.String())
}

func (j *job) fails() string {
	j.t.Helper()
	require.Error(j.t, j.cmd.Wait())
	return j.output.String()
}
