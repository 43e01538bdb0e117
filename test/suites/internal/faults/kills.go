package faults

import (
	"context"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const (
	// ServerProgram runs the server and the store, and ToolsProgram a sandbox's tool server.
	ServerProgram = "sandbox-apiserver"
	ToolsProgram  = "sandbox-tools"

	// With SlowCPU, a transfer of TransferMiB takes seconds. A test that looks every transferPoll catches it under way.
	SlowCPU      = "100m"
	TransferMiB  = 48
	transferPoll = 20 * time.Millisecond
)

// Kills interrupts transfers in a namespace that has the snapshot "base".
type Kills struct {
	actor.Evaluator
	// Folder is the store's volume, and Want the checksum of the snapshot's data.
	Folder, Want string
	// Source is the claim of a slow sandbox that has started from the snapshot.
	Source string
}

func (k Kills) KillsContainer(_ *corev1.Pod, process *os.Process) {
	require.NoError(k.T, process.Kill())
}

// KillsPod gives the process no time to clean up. A new pod also starts without the kubelet's back-off.
func (k Kills) KillsPod(pod *corev1.Pod, process *os.Process) {
	require.NoError(k.T, process.Kill())
	require.NoError(k.T, k.Client.Delete(k.T.Context(), pod))
}

// HeldTransfer is a caller's take or restore. It is partly done, and stays so while its tool server is stopped.
type HeldTransfer struct {
	*Job
	Pod        *corev1.Pod
	ToolServer *os.Process
}

// HoldsATakeOf starts a script that takes a snapshot of the claim $1.
func (k Kills) HoldsATakeOf(script string) HeldTransfer {
	held := HeldTransfer{Pod: k.PodOfClaim(k.Source)}
	held.ToolServer = ProcessOf(k.Person, held.Pod, ToolsProgram)
	held.Job = Starts(k.Person, script, k.Source)
	k.Catches("the store has a part of the archive", func() bool {
		unfinished, _ := StoredFiles(k.Folder, k.NS)
		if len(unfinished) != 1 {
			return false
		}
		info, err := os.Stat(unfinished[0])
		return err == nil && info.Size() > 0
	})
	Stops(k.Person, held.ToolServer)
	return held
}

func (k Kills) Catches(what string, happened func() bool) {
	k.T.Helper()
	check := func(context.Context) (bool, error) { return happened(), nil }
	require.NoError(k.T, wait.PollUntilContextTimeout(k.T.Context(), transferPoll, framework.PodTimeout, true, check),
		what)
}

// Stops stops a process until it gets SIGCONT, or the test ends.
func Stops(p actor.Person, process *os.Process) {
	p.T.Helper()
	require.NoError(p.T, process.Signal(syscall.SIGSTOP))
	p.T.Cleanup(func() { _ = process.Signal(syscall.SIGCONT) }) // it may be dead
	// Its threads run on until one of them has seen the signal.
	const states = `echo states: $(grep -h ^State: /proc/$1/task/*/status | cut -c8 | sort -u).`
	p.Sees("states: T.", states, strconv.Itoa(process.Pid))
}

func ProcessOf(p actor.Person, pod *corev1.Pod, program string) *os.Process {
	p.T.Helper()
	process, err := framework.ProcessOf(pod.UID, program)
	require.NoError(p.T, err)
	return process
}

// ClaimOfSession waits until a session has a claim, and returns its name.
func ClaimOfSession(p actor.Person, session string) string {
	p.T.Helper()
	const name = `kubectl get sbclaim -n $NS -o "jsonpath={.items[?(@.spec.sessionID=='$1')].metadata.name}"`
	return p.Sees("my-agent", name, session)
}
