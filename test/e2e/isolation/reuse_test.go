package isolation

import (
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func (s *sandbox) useID() string {
	touch := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{FindPod: true}}
	claims := s.agent.SandboxV1alpha1().SandboxClaims(s.namespace)
	answer, err := claims.Touch(s.t.Context(), s.claim.Name, touch, metav1.CreateOptions{})
	require.NoError(s.t, err)
	return answer.Status.UseID
}

// presenting runs a command through the sandbox's tool server, over a connection that presents an ID.
func (s *sandbox) presenting(dial poduse.DialFunc, id string) error {
	_, err := dialing(poduse.Presenting(dial)).Call(poduse.WithID(s.t.Context(), id),
		"http://"+s.pod.Status.PodIP+":"+toolPort+"/mcp", "run_command", `{"args":["/attacker","noop"]}`)
	return err
}

func TestReuse_TheNextClaim_IsAsIsolatedAsTheFirst(t *testing.T) {
	t.Parallel()
	const reused = "reused"
	w := newWorld(t, map[string]change{reused: func(s *v1alpha1.SandboxClassSpec) {
		withToolServer(s)
		framework.Reuse(s)
		framework.AsRoot(s)
	}})
	neighbour, first := w.bound(plain, "neighbour"), w.bound(reused, "first")
	earlierID := first.useID()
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

	call := func(id string) error { return second.presenting((&net.Dialer{}).DialContext, id) }
	require.NoError(t, call(second.useID()))
	assert.ErrorContains(t, call(earlierID), poduse.ErrRefused.Error())
	assert.ErrorContains(t, call(""), "serves only its current claim")
	second.shut(t, []target{
		tcp("reuse: a host outside is not reached", shared.outside.Address),
		tcp("reuse: another sandbox is not reached", neighbour.pod.Status.PodIP+":8080"),
	})
}
