package abuse

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/images/attacker/flood"
)

const (
	editorAccount = "editor"
	podName       = "without-a-token"

	// busyRuntime, failingRuntime and waitingRuntime are the tenant's AgentRuntimes: claims of one do not take the places of another's.
	busyRuntime    = "busy"
	failingRuntime = "failing"
	waitingRuntime = "waiting"

	// answerWithin is longer than an acquire may wait, here and in the API server's queue.
	answerWithin = time.Minute
)

// hostile is a tenant who may edit one namespace, and has the token of its agent. A pod of the namespace has no token at all.
type hostile struct {
	*server
	namespace       string
	victimNamespace string
	editor, agent   *http.Client
}

func newHostile(s *server, victimNamespace string) *hostile {
	s.t.Helper()
	h := &hostile{server: s, namespace: s.Namespace(s.t), victimNamespace: victimNamespace}
	runtime := func(name string, most int32) *framework.RuntimeWrapper {
		return framework.MakeRuntime(name, h.namespace).MaxConcurrent(most).ReleaseGrace(time.Second)
	}
	h.agent = h.client(s.agents(h.namespace, runtime(busyRuntime, 5), runtime(waitingRuntime, 5), runtime(failingRuntime, 5)))
	h.mayEdit()
	h.editor = h.client(s.as(h.namespace, editorAccount))
	h.startPod()
	return h
}

func (h *hostile) client(config *rest.Config) *http.Client {
	h.t.Helper()
	config.Timeout = answerWithin
	client, err := rest.HTTPClientFor(config)
	require.NoError(h.t, err)
	return client
}

// mayEdit gives a ServiceAccount the ClusterRole edit. In clusters that began before Kubernetes 1.22, edit allows to write EndpointSlices too.
func (h *hostile) mayEdit() {
	h.t.Helper()
	h.ServiceAccount(h.t, h.namespace, editorAccount)
	slices := &rbacv1.Role{
		ObjectMeta: metav1.ObjectMeta{Namespace: h.namespace, Name: "endpointslices"},
		Rules:      []rbacv1.PolicyRule{{APIGroups: []string{"discovery.k8s.io"}, Resources: []string{"endpointslices"}, Verbs: []string{"*"}}},
	}
	h.Create(h.t, slices)
	for _, role := range []rbacv1.RoleRef{{Kind: "ClusterRole", Name: "edit"}, {Kind: "Role", Name: slices.Name}} {
		role.APIGroup = rbacv1.GroupName
		h.Create(h.t, framework.Binding(h.namespace, editorAccount, role))
	}
}

// startPod starts the pod without a token.
func (h *hostile) startPod() {
	h.t.Helper()
	pod := framework.AgentPod(h.namespace, podName, "", nil, "serve")
	pod.Spec.Containers[0].Image = framework.AttackerImage
	pod.Spec.AutomountServiceAccountToken = ptr.To(false)
	h.StartPod(h.t, pod)
}

// attack makes all attacks at the same time.
func (h *hostile) attack(lasts time.Duration) []flood.Result {
	h.t.Helper()
	var (
		ofPod   []flood.Result
		running sync.WaitGroup
	)
	running.Go(func() {
		out, err := h.Kubectl(h.t.Context(), "--namespace", h.namespace, "exec", podName, "--",
			"/attacker", "flood", "-for", lasts.String(), h.pod.Status.PodIP+":8443")
		if assert.NoError(h.t, err) {
			assert.NoError(h.t, json.Unmarshal([]byte(out), &ofPod))
		}
	})
	ofTenant := flood.Run(h.t.Context(), lasts, h.attacks())
	running.Wait()
	return append(ofTenant, ofPod...)
}

// clear deletes the tenant's claims, and returns when their sandboxes are gone. There are hundreds, so it uses one
// request, and leaves out the garbage collector, which handles only a few objects a second.
func (h *hostile) clear() {
	h.t.Helper()
	claims := h.Sandbox.SandboxV1alpha1().SandboxClaims(h.namespace)
	require.NoError(h.t, claims.DeleteCollection(h.t.Context(), metav1.DeleteOptions{}, metav1.ListOptions{}))
	left := func(ctx context.Context) (string, error) {
		return h.Kubectl(ctx, "--namespace", h.namespace, "get", "sbclaim,sbx", "--output", "name")
	}
	none := func(names string) bool { return names == "" }
	framework.Eventually(h.t, framework.GoneTimeout, "the hostile tenant's claims and Sandboxes are gone", left, none)
}

// send sends a request to the Kubernetes API server.
func (h *hostile) send(ctx context.Context, s *flood.Sender, as *http.Client, method, path, contentType string, body []byte) {
	s.Do(ctx, as, method, h.Config.Host+path, http.Header{"Content-Type": {contentType}}, body)
}

// edit writes an object of the host cluster.
func (h *hostile) edit(ctx context.Context, s *flood.Sender, method, path string, object any) {
	h.send(ctx, s, h.editor, method, path, asJSON, encoded(object))
}

// act sends the body of an action on claims, as the agent.
func (h *hostile) act(ctx context.Context, s *flood.Sender, action, contentType string, body []byte) {
	h.send(ctx, s, h.agent, http.MethodPost, claim(h.namespace, v1alpha1.AnyClaim)+"/"+action, contentType, body)
}

func claim(namespace, name string) string {
	return fmt.Sprintf("/apis/%s/namespaces/%s/sandboxclaims/%s", v1alpha1.SchemeGroupVersion, namespace, name)
}
