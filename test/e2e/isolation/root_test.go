package isolation

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// rootOf returns the ID on the node of the user 0 in a pod.
func rootOf(t *testing.T, pod *corev1.Pod, program string) string {
	t.Helper()
	process, err := framework.ProcessOf(pod.UID, program)
	require.NoError(t, err)
	mapping, err := os.ReadFile(fmt.Sprintf("/proc/%d/uid_map", process.Pid))
	require.NoError(t, err)
	return strings.Fields(string(mapping))[1]
}

// TestPrivileges_NoneIsHadOrGained tries the rest as root too.
func TestRoot_IsNobodyOnTheNode_AndReachesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, map[string]change{"root": framework.AsRoot})
	s, other := w.bound("root", "attacker"), w.bound("root", "victim")
	own, others := rootOf(t, s.pod, "attacker"), rootOf(t, other.pod, "attacker")
	free := rootOf(t, w.StartPod(t, freePod(w.privileged(), "free")), "attacker")
	p := prove(t, "root: it is neither the node's root nor that of another sandbox")
	p.attempted(own != "0" && own != others, "on the node it is user %s, and the other sandbox's root is %s", own, others)
	p.controlled(free == "0", "root of a pod without a user namespace is user %s", free)

	s.shut(t, []target{
		tcp("root: no egress to the outside", shared.outside.Address),
		tcp("root: no egress to another sandbox", other.address()),
	})
}
