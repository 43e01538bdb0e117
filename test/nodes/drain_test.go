package nodes

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestDrain_SandboxesMoveUnlessTheirDiskCannot(t *testing.T) {
	plain := newConnectedWorld(t, framework.TrackerHost).acquireOnSecond("plain")
	agent := plain.startPod("agent", first, framework.AgentLabels(runtimeName))
	plain.mustCall("touch /tmp/scratch")
	onMovable := newStorageWorld(t, movableDisk)
	movable := []*sandbox{onMovable.acquireOnSecond("one"), onMovable.acquire(anywhere, "two")}
	local := newStorageWorld(t, localDisk).acquireOnSecond("local")
	released := local.acquire(anywhere, "released")
	for _, s := range append(movable, local, released) {
		assert.Equal(t, second, s.pod().Spec.NodeName)
		s.run("printf kept >/workspace/work")
	}

	t.Cleanup(func() { kubectl(t, "uncordon", second) })
	kubectl(t, "drain", second, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout="+framework.PodTimeout.String())

	plain.awaitReplacement(first)
	plain.reaches(agent, plain.Addresses["mcp"])
	assert.Contains(t, plain.mustCall("true"), "evicted")
	plain.run("test ! -e /tmp/scratch")
	plain.fetchesByEachProxy(framework.TrackerHost)
	for _, s := range movable {
		s.awaitReplacement(first)
		assert.Equal(t, "kept", s.run("cat /workspace/work"))
	}

	assert.Contains(t, framework.Message(local.await(unschedulable)), "the workspace volume is")
	awaitRemoval := released.release()
	awaitRemoval() // the pods that promote and remove follow the disk onto the cordoned node
	local.projectHas(map[string]string{"work": "kept"})
	kubectl(t, "uncordon", second)
	local.awaitReplacement(second)
	assert.Equal(t, "kept", local.run("cat /workspace/work"))
}
