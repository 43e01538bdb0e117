package probes

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestImageVolumes_AreProvenForOneKindOfNodeAndPod_UntilAProbeFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, probes, broken := setuptest.New(t), 0, false
		kubelet(w, func(pod *corev1.Pod) corev1.ContainerState {
			assert.True(t, sandboxpod.HasImageVolume(pod))
			if probes++; broken || !*pod.Spec.HostUsers {
				return exited(128, "no such file")
			}
			return exited(0, "")
		})
		lead := func() *ImageVolumes {
			v := NewImageVolumes(Runner{w.WithoutGrace()})
			go func() { _ = v.Start(w.Context()) }()
			synctest.Wait()
			return v
		}
		v, debian := lead(), hostobjects.Node{System: "Debian", ImageVolumes: true}
		proven := func(hostUsers bool, nodes ...hostobjects.Node) bool {
			defer time.Sleep(5 * time.Second)
			proven, known := v.Proven(nodes, hostUsers)
			assert.True(t, known)
			return proven
		}
		assert.False(t, proven(true), "no nodes")
		assert.False(t, proven(true, debian, hostobjects.Node{System: "old runtime"}))
		assert.Zero(t, probes)

		assert.False(t, proven(true, debian), "no pod waits for the probe")
		assert.True(t, proven(true, debian))
		proven(false, debian)
		assert.False(t, proven(false, debian), "with a user namespace")
		assert.Equal(t, 2, probes)
		assert.False(t, proven(true, debian, hostobjects.Node{System: "Debian", Kubelet: "v1.34.0", ImageVolumes: true}))

		probes = 0
		for range 3 {
			v.Recheck(debian, true)
			assert.True(t, proven(true, debian), "a sandbox's report alone changes nothing")
		}
		assert.Equal(t, 1, probes)

		time.Sleep(volumeRetry)
		broken = true
		v.Recheck(debian, true)
		proven(true, debian)
		assert.False(t, proven(true, debian), "the probe confirms the report")
		broken = false
		time.Sleep(volumeRetry)
		assert.False(t, proven(true, debian))
		assert.True(t, proven(true, debian), "after the next probe")

		broken = true
		v = lead()
		assert.True(t, proven(true, debian), "the next leader")
		assert.False(t, proven(true, debian), "until its own probe fails")
	})
}

func TestImageVolumes_BeforeTheLastFindingsAreRead_AreNotKnown(t *testing.T) {
	_, known := NewImageVolumes(Runner{}).Proven([]hostobjects.Node{{ImageVolumes: true}}, true)
	assert.False(t, known)
}
