package reuse

import (
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/faults"
)

const withScratch = `spec: {filesystem: {scratch: [{name: scratch, mountPath: /scratch, sizeLimit: 64Mi},
  {name: empty, mountPath: /empty, sizeLimit: 1Mi},
  {name: memory, mountPath: /memory, sizeLimit: 16Mi, medium: Memory}]}}`

// runsProgram runs a program of testdata in a sandbox, and returns its lines.
func runsProgram(e actor.Evaluator, claim, program, args string) sets.Set[string] {
	const script = `kubectl sandbox shell -n $NS $1 -- python3 -B - $3 <"$TESTDATA/$2"`
	return sets.New(strings.Split(e.Does(script, claim, program, args), "\n")...)
}

// leavesNothing compares what a new pod shows with what it shows after a claim has marked these folders and all else.
func leavesNothing(e actor.Evaluator, folders string, lastAct func(claim string)) {
	allowsOnePod(e)
	first := e.KeepsAfter("true")
	pod, ofNewPod := e.PodOfClaim(first), runsProgram(e, first, "view.py", "")
	runsProgram(e, first, "marks.py", folders)
	marks := runsProgram(e, first, "view.py", "").Difference(ofNewPod)
	require.Greater(e.T, len(marks), 2000*len(strings.Fields(folders)))
	lastAct(first)

	second := next(e)
	require.Equal(e.T, pod.UID, e.PodOfClaim(second).UID, e.Does(discards))
	left := sets.List(runsProgram(e, second, "view.py", "").SymmetricDifference(ofNewPod))
	assert.Empty(e.T, left[:min(len(left), 20)])
	e.T.Logf("a new pod shows %d lines; %d were marked, and %d differ afterwards", len(ofNewPod), len(marks), len(left))
}

func cleansUpAfterAUser(e actor.Evaluator) {
	e.Does("kubectl label --overwrite namespace $NS pod-security.kubernetes.io/enforce=restricted")
	e.Does("kubectl sandbox init -n $NS --apply --pool 0 --reuse --image $1 --workdir /work/a/b", framework.DebianImage)
	leavesNothing(e, "/work /home/sandbox /tmp /dev/shm", func(string) {})
}

func cleansUpAfterFullRoot(e actor.Evaluator) {
	e.Inits("--reuse --snapshots")
	e.AllowsMirror()
	e.PatchesClass(withScratch)
	leavesNothing(e, "/scratch /memory /tmp /dev/shm", func(claim string) {
		e.RunsIn(claim, "touch /.omnia/trust/mark || true") // only a pod with an image volume has it
		startsImpostor(e, claim)
	})
}

// startsImpostor puts a claim's own program on the tool server's port.
func startsImpostor(e actor.Evaluator, claim string) {
	e.Does(`kubectl sandbox cp -n $NS "$TESTDATA/impostor.py" $1:/impostor.py`, claim)
	e.RunsIn(claim, "setsid python3 /impostor.py </dev/null >/dev/null 2>&1 &")
	pod := e.PodOfClaim(claim)
	disablesToolServer(e, pod)
	e.Sees("{}", "curl -sS --noproxy '*' --max-time 5 http://$1:7083/healthz", pod.Status.PodIP)
}

// disablesToolServer does from the node what a task could do with ptrace where the kernel allows it: the first process
// no longer reacts to SIGTERM, and its port is free.
func disablesToolServer(e actor.Evaluator, pod *corev1.Pod) {
	process := faults.ProcessOf(e.Person, pod, faults.ToolsProgram)
	faults.Stops(e.Person, process)
	handle, err := unix.PidfdOpen(process.Pid, 0)
	require.NoError(e.T, err)
	defer func() { _ = unix.Close(handle) }()
	for number := range 64 {
		if fd, err := unix.PidfdGetfd(handle, number, 0); err == nil {
			_ = unix.Shutdown(fd, unix.SHUT_RDWR) // most are not sockets
			_ = unix.Close(fd)
		}
	}
}

func freesThePortsOfServers(e actor.Evaluator) {
	e.Does("kubectl sandbox init -n $NS --apply --pool 0 --reuse --image $1", framework.DebianImage) // without capabilities
	allowsOnePod(e)
	pods := sets.New[string]()
	for range 3 {
		claim := next(e)
		pod := e.PodOfClaim(claim)
		pods.Insert(pod.Name)
		runsProgram(e, claim, "servers.py", "127.0.0.1 "+pod.Status.PodIP)
	}
	assert.Len(e.T, pods, 1, e.Does(discards))
}

func keepsAPodWithASmallLayer(e actor.Evaluator) {
	e.Inits("--reuse")
	e.PatchesClass(withScratch)
	allowsOnePod(e)
	pod := e.PodOfClaim(e.KeepsAfter("head -c 90M /dev/zero >/small; head -c 30M /dev/zero >/scratch/uncounted"))
	assert.Equal(e.T, pod.UID, e.PodOfClaim(next(e)).UID, e.Does(discards))
}

func discardsWhatItCannotClean(e actor.Evaluator) {
	e.Inits("--reuse --image " + framework.BusyboxImage)
	allowsOnePod(e)
	isDiscarded := func(script, why string) {
		e.Does(endClaims)
		pod := e.PodOfClaim(e.KeepsAfter(script))
		second := next(e)
		assert.NotEqual(e.T, pod.UID, e.PodOfClaim(second).UID, script)
		assert.Empty(e.T, e.Does("kubectl get sbclaim -n $NS $1 -o jsonpath={.status.lastDisruption}", second))
		assert.Empty(e.T, e.Does("kubectl get sbclaim -n $NS $1 -o jsonpath={.status.reuses}", second))
		e.Sees(why, discards)
	}
	isDiscarded("dd if=/dev/zero of=/large bs=1M count=101", "LayerTooLarge")
	isDiscarded("mkdir -p /dev/shm/"+strings.Repeat("d/", 1100), "nested more than 1024 deep")
	e.PatchesClass(`spec: {filesystem: {scratch: [{name: outer, mountPath: /a, sizeLimit: 1Mi},
  {name: inner, mountPath: /a/b/c, sizeLimit: 1Mi}]}}`)
	isDiscarded("true", "/a/b/c is mounted inside the volume /a")
}
