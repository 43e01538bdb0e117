package abuse

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilrand "k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/images/attacker/flood"
)

// attacks are what the tenant sends. Of most kinds, few requests are in flight at once, and no object stays in the host cluster, because Kubernetes
// itself is not what is attacked.
func (h *hostile) attacks() []flood.Kind {
	return []flood.Kind{
		{Name: "policies of 4,000 peers and 4,000 ports", Workers: 1, Pause: 10 * time.Second,
			Send: h.rewrite("networking.k8s.io/v1", "networkpolicies", 20, func(name string, i int) any { return policy(name, i, 4000, 4000, 1) })},
		{Name: "policies of 195 kB, updated 60 times", Workers: 1, Pause: 3 * time.Second,
			Send: h.rewrite("networking.k8s.io/v1", "networkpolicies", 60, func(name string, i int) any { return policy(name, i, 2070, 0, 50) })},
		{Name: "Services of 10,000 ports", Workers: 1, Pause: 15 * time.Second,
			Send: h.rewrite("v1", "services", 0, func(name string, _ int) any { return service(name, 10000) })},
		{Name: "pods with 3,000 labels", Workers: 1, Pause: 15 * time.Second,
			Send: h.rewrite("v1", "pods", 0, func(name string, _ int) any { return pod(h.namespace, name, labels(3000)) })},
		{Name: "EndpointSlices with 3,000 labels", Workers: 1, Pause: 15 * time.Second,
			Send: h.rewrite("discovery.k8s.io/v1", "endpointslices", 0, func(name string, _ int) any { return endpointSlice(name, labels(3000)) })},
		{Name: "bodies of 1.4 MB", Workers: 1, Pause: 2 * time.Second, Opens: true, Send: func(ctx context.Context, s *flood.Sender) {
			h.act(ctx, s, oneOf(actions...), asJSON, manyManagedFields)
		}},
		{Name: "random bodies", Workers: 3, Pause: 300 * time.Millisecond, Opens: true, Send: func(ctx context.Context, s *flood.Sender) {
			action := oneOf(actions...)
			h.act(ctx, s, action, randomContentType(), randomBody(action))
		}},
		{Name: "others' runtimes, random names and methods", Workers: 3, Pause: 300 * time.Millisecond, Opens: true, Send: h.stranger},
		{Name: "new sessions that do not wait", Workers: 3, Pause: 300 * time.Millisecond, Opens: true, Send: func(ctx context.Context, s *flood.Sender) {
			h.act(ctx, s, "acquire", asJSON, acquire(busyRuntime, utilrand.String(20), works, 0))
		}},
		{Name: "new sessions whose sandboxes fail", Workers: 1, Pause: 300 * time.Millisecond, Opens: true, Send: func(ctx context.Context, s *flood.Sender) {
			h.act(ctx, s, "acquire", asJSON, acquire(failingRuntime, utilrand.String(20), fails, 0))
		}},
		// They share 50 claims. More would be refused, because too many of the runtime's claims would wait.
		{Name: "300 acquires that wait", Workers: 300, Pause: 20 * time.Second, Opens: true, Send: func(ctx context.Context, s *flood.Sender) {
			h.act(ctx, s, "acquire", asJSON, acquire(waitingRuntime, fmt.Sprintf("waits-%d", rand.IntN(50)), works, v1alpha1.MaxWaitSeconds))
		}},
	}
}

// rewrite creates an object in the tenant's namespace, updates it so many times with other content, and deletes it.
func (h *hostile) rewrite(group, resource string, updates int, content func(name string, version int) any) func(context.Context, *flood.Sender) {
	prefix := "/apis/"
	if group == "v1" {
		prefix = "/api/"
	}
	all := fmt.Sprintf("%s%s/namespaces/%s/%s", prefix, group, h.namespace, resource)
	return func(ctx context.Context, s *flood.Sender) {
		name := "abuse-" + utilrand.String(10)
		one := all + "/" + name
		// When the time is over, the object is created and deleted nevertheless, because a creation that is cut off may happen after the deletion.
		lasting := context.WithoutCancel(ctx)
		s.DoNow(lasting, h.editor, http.MethodPost, h.Config.Host+all, http.Header{"Content-Type": {asJSON}}, encoded(content(name, 0)))
		for version := 1; version <= updates && ctx.Err() == nil; version++ {
			h.edit(ctx, s, http.MethodPut, one, content(name, version))
		}
		s.Pause(ctx)
		s.DoNow(lasting, h.editor, http.MethodDelete, h.Config.Host+one+"?gracePeriodSeconds=0", nil, nil)
	}
}

// stranger asks for what is not the tenant's, or is not there.
func (h *hostile) stranger(ctx context.Context, s *flood.Sender) {
	random := utilrand.String(10)
	namespace, name := oneOf(h.victimNamespace, h.namespace, framework.SystemNamespace, random), oneOf(v1alpha1.AnyClaim, random)
	if rand.IntN(4) == 0 {
		h.send(ctx, s, h.editor, http.MethodGet, claim(namespace, random), asJSON, nil)
		return
	}
	method := oneOf(http.MethodPost, http.MethodGet, http.MethodPut, http.MethodPatch, http.MethodDelete)
	h.send(ctx, s, h.agent, method, claim(namespace, name)+"/acquire", asJSON, acquire(oneOf(victimRuntime, random), random, works, 0))
}

func TestAttacks_EachSendsRequests_AndDeletesWhatItCreated(t *testing.T) {
	var (
		mu      sync.Mutex
		created []string
	)
	host := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/sandboxclaims/") {
			return
		}
		var object metav1.PartialObjectMetadata
		err := json.NewDecoder(r.Body).Decode(&object)
		mu.Lock()
		defer mu.Unlock()
		switch r.Method {
		case http.MethodPost:
			assert.NoError(t, err)
			created = append(created, r.URL.Path+"/"+object.Name)
		case http.MethodDelete:
			created = slices.DeleteFunc(created, func(path string) bool { return path == r.URL.Path })
		}
	}))
	// As in a cluster. With HTTP/1.1, a request that is cut off can close a connection that a deletion has just taken.
	host.EnableHTTP2 = true
	host.StartTLS()
	t.Cleanup(host.Close)
	cluster := &framework.Cluster{Config: &rest.Config{Host: host.URL}}
	h := &hostile{server: &server{Cluster: cluster}, namespace: "tenant", victimNamespace: "victim", editor: host.Client(), agent: host.Client()}
	attacks := h.attacks()
	for i := range attacks {
		attacks[i].Pause = 10 * time.Millisecond
	}
	for _, r := range flood.Run(t.Context(), 2*time.Second, attacks) {
		assert.Positive(t, r.Answers["200"], "%+v", r)
	}
	assert.Empty(t, created)
}
