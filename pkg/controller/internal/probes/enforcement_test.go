package probes

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// leadEnforcement starts a leader whose probes answer one after the other, and then no longer start. It gives what is published after each pause.
func leadEnforcement(w *setuptest.World, mode lifecycle.AwaitMode, answers ...canary.Enforcement) (p *Enforcement, after func(time.Duration) string) {
	p = &Enforcement{Runner: Runner{Clusters: w.WithoutGrace()}, serves: func(string) canary.Port { return func(context.Context) bool { return true } }}
	p.Network.Await = mode
	w.Before["create Pod"] = func(pod client.Object) {
		if len(answers) > 0 {
			exit := &corev1.ContainerStateTerminated{Message: fmt.Sprintf(`{"finding":%q}`, answers[0])}
			pod.(*corev1.Pod).Status.ContainerStatuses = []corev1.ContainerStatus{{Name: canary.CommandProbe, State: corev1.ContainerState{Terminated: exit}}}
			answers = answers[1:]
		}
	}
	go func() { _ = p.Start(w.Context()) }()
	return p, func(pause time.Duration) string {
		time.Sleep(pause)
		published := &corev1.ConfigMap{}
		require.NoError(w, w.Host.Get(w.Context(), client.ObjectKey{Namespace: w.ServerNamespace, Name: v1alpha1.NetworkConfigMap}, published))
		return fmt.Sprint(mode.Awaits(p.Finding()), " ", published.Data[v1alpha1.NetworkSummaryKey])
	}
}

func TestAuto_SandboxesWait_UnlessThreeProbesFindNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, good := setuptest.New(t, setuptest.ServerService()), canary.Immediate
		_, after := leadEnforcement(w, lifecycle.AwaitAuto, good, canary.Unknown, good, good, canary.Late, good, good, good, canary.NotEnforced, good, good, good)
		assert.Regexp(t, "^true It is not known", after(FirstPause/2))
		assert.Regexp(t, "^true .* only some time after", after(FirstPause*3/2))
		assert.Regexp(t, "^true .* only some time after", after(Interval), "a quiet day proves nothing")
		assert.Regexp(t, "^true .* does not enforce", after(Interval))
		assert.Regexp(t, "^false .* from a pod's start", after(time.Minute))
		var pods corev1.PodList
		require.NoError(t, w.Host.List(t.Context(), &pods))
		assert.Empty(t, pods.Items)

		_, after = leadEnforcement(w, lifecycle.AwaitAuto)
		assert.Regexp(t, "^false", after(PodTimeout+time.Minute), "the next leader goes by that while its probes do not start")
	})
}

func TestAlwaysAndNever_NoProbeRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for mode, want := range map[lifecycle.AwaitMode]string{lifecycle.AwaitAlways: "^true Every", lifecycle.AwaitNever: "^false Only"} {
			p, after := leadEnforcement(setuptest.New(t, setuptest.ServerService()), mode, canary.Late)
			assert.Regexp(t, want, after(time.Hour))
			assert.Equal(t, canary.Unknown, p.Finding())
		}
	})
}
