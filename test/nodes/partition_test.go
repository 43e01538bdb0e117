package nodes

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// impatient has Kubernetes evict a sandbox from an unreachable node after a second, instead of five minutes.
func impatient(class *framework.ClassWrapper, _ *framework.ToolRegistryWrapper) {
	class.With(func(spec *v1alpha1.SandboxClassSpec) {
		spec.Tolerations = []corev1.Toleration{{
			Key: corev1.TaintNodeUnreachable, Operator: corev1.TolerationOpExists,
			Effect: corev1.TaintEffectNoExecute, TolerationSeconds: ptr.To[int64](1),
		}}
	})
}

func reconnect(t *testing.T) {
	t.Helper()
	require.NoError(t, cluster.ReconnectSecondNode(context.WithoutCancel(t.Context())))
	kubectl(t, "wait", "node/"+second, "--for=condition=Ready", "--timeout="+framework.PodTimeout.String())
}

// startCall calls in the background, and sends the answer or the error.
func (s *sandbox) startCall(command string) <-chan string {
	done := make(chan string, 1)
	go func() {
		answer, err := s.call(command)
		if err != nil {
			answer = err.Error()
		}
		done <- answer
	}()
	return done
}

// awaitPromotion waits until the reason or the message of a ProjectVersion contains a text.
func (w *world) awaitPromotion(text string) {
	w.t.Helper()
	w.t.Log(framework.Eventually(w.t, framework.PodTimeout, "a ProjectVersion says "+text, func(ctx context.Context) (string, error) {
		return w.Kubectl(ctx, "--namespace", w.namespace, "get", "projectversions", "--output=wide")
	}, func(table string) bool { return strings.Contains(table, text) }))
}

func TestPartition_CallsEnd_SandboxesMoveOrWait_NoWorkIsLost(t *testing.T) {
	waiting := newWorld(t).acquireOnSecond("waiting")
	moving := newStorageWorld(t, share, impatient).acquireOnSecond("moving")
	local := newStorageWorld(t, localDisk).acquireOnSecond("local")
	waiting.mustCall("touch /tmp/scratch")
	local.run("printf kept >/workspace/work")
	stranded := moving.pod()
	running := moving.startCall("printf kept >/workspace/work; sleep 45")
	moving.awaitOutput(stranded, "cat /workspace/work", "kept")

	t.Cleanup(func() { reconnect(t) })
	require.NoError(t, cluster.CutOffSecondNode(t.Context()))
	began := time.Now()
	sent := waiting.startCall("true") // over the connection that the gateway has kept
	assert.Contains(t, <-running, "Interrupted")
	assert.Contains(t, <-sent, "Interrupted")
	t.Logf("both calls had ended after %s", time.Since(began).Round(time.Second))

	claim := waiting.await(framework.InPhase(v1alpha1.PhasePending))
	t.Logf("Pending after %s: %s", time.Since(began).Round(time.Second), framework.Message(claim))
	assert.Contains(t, framework.Message(claim), "node "+second)
	moving.awaitReplacement(first)
	assert.Contains(t, moving.mustCall("true"), "evicted")
	assert.Equal(t, "kept", moving.run("cat /workspace/work"))
	assert.Equal(t, first, waiting.acquire(anywhere, "new").pod().Spec.NodeName)

	// The old pod still runs, so it keeps its NetworkPolicy and its directory.
	removals := []func(){moving.release(), local.release()}
	moving.awaitPromotion(v1alpha1.ReasonWaitingForPod)
	_, err := framework.ProcessOf(stranded.UID, toolServer)
	require.NoError(t, err)
	assert.NotEmpty(t, moving.kubectl("get", "networkpolicies", "--output=name",
		"--selector="+v1alpha1.LabelSandboxUID+"="+stranded.Labels[v1alpha1.LabelSandboxUID]))
	local.awaitPromotion(v1alpha1.ReasonCannotStart)

	reconnect(t)
	assert.Nil(t, waiting.await(framework.Bound).Status.LastDisruption)
	assert.Contains(t, waiting.mustCall("ls /tmp"), "scratch")
	for _, awaitRemoval := range removals {
		awaitRemoval()
	}
	moving.projectHas(map[string]string{"work": "kept"})
	local.projectHas(map[string]string{"work": "kept"})
}

func TestPartition_AMovableDisk_WaitsUntilTheNodeIsOutOfService(t *testing.T) {
	s := newStorageWorld(t, movableDisk, impatient).acquireOnSecond("s")
	s.run("printf kept >/workspace/work")
	t.Cleanup(func() { reconnect(t) })
	require.NoError(t, cluster.CutOffSecondNode(t.Context()))
	assert.Contains(t, framework.Message(s.await(unschedulable)), "ReadWriteOnce")

	kubectl(t, "taint", "node", second, corev1.TaintNodeOutOfService+"=nodeshutdown:NoExecute")
	t.Cleanup(func() { kubectl(t, "taint", "node", second, corev1.TaintNodeOutOfService+"-") })
	s.awaitReplacement(first)
	s.promote()
	s.projectHas(map[string]string{"work": "kept"})
}
