package isolation

import (
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/poduse"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestReuse_TheNextClaim_IsAsIsolatedAsTheFirst(t *testing.T) {
	t.Parallel()
	const reused = "reused"
	w := newWorld(t, map[string]change{reused: func(s *v1alpha1.SandboxClassSpec) {
		withToolServer(s)
		framework.Reuse(s)
		framework.AsRoot(s)
	}})
	neighbour, first := w.bound(plain, "neighbour"), w.bound(reused, "first")
	idOf := func(s *sandbox) string {
		touch := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{FindPod: true}}
		claims := w.agent.SandboxV1alpha1().SandboxClaims(w.namespace)
		answer, err := claims.Touch(t.Context(), s.claim.Name, touch, metav1.CreateOptions{})
		require.NoError(t, err)
		return answer.Status.UseID
	}
	earlierID := idOf(first)
	require.NoError(t, w.Client.Delete(t.Context(), first.claim))
	_, err := w.Kubectl(t.Context(), "wait", "sbx", first.claim.Status.SandboxName, "--namespace", w.namespace,
		"--for=jsonpath={.spec.reuses}=1")
	require.NoError(t, err)
	// The second claim gets the same program under another name, so the pod has to change its image.
	_, err = w.Kubectl(t.Context(), "patch", "clustersandboxclass", reused+"-"+w.namespace, "--type=merge",
		`--patch={"spec": {"image": "`+registryImage(otherPort)+`"}}`)
	require.NoError(t, err)
	second := w.bound(reused, "second")
	require.Equal(t, first.pod.UID, second.pod.UID)
	require.Equal(t, registryImage(otherPort), second.pod.Spec.Containers[0].Image)

	call := func(id string) error {
		_, err := dialing(poduse.Presenting((&net.Dialer{}).DialContext)).Call(poduse.WithID(t.Context(), id),
			"http://"+second.pod.Status.PodIP+":"+toolPort+"/mcp", "run_command", `{"args":["/attacker","noop"]}`)
		return err
	}
	require.NoError(t, call(idOf(second)))
	assert.ErrorContains(t, call(earlierID), poduse.ErrRefused.Error())
	assert.ErrorContains(t, call(""), "serves only its current claim")
	second.shut(t, []target{
		tcp("reuse: a host outside is not reached", shared.outside.Address),
		tcp("reuse: another sandbox is not reached", neighbour.pod.Status.PodIP+":8080"),
	})
}
