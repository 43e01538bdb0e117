package podendpoint

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	ownfake "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/fake"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

var podIP = netip.MustParseAddr("10.1.0.1")

func TestRules_ASandboxWithAList_IsUnknownToAnEarlierProxy(t *testing.T) {
	inWorld(t, func(w *world) {
		s := w.box.DeepCopy()
		s.Spec.ClaimRef.HasHosts = true
		reaches := func(host string) bool {
			set := w.rulesOf(w.Context(), []*v1alpha1.Sandbox{s}, "")
			assert.Empty(w, set.Sources)
			return set.CheckList(podIP, host) == nil
		}
		assert.False(w, reaches("a.example.com"), "from its binding until the list is copied")
		s.Status.Hosts = &v1alpha1.HostsStatus{AllowedHosts: v1alpha1.AllowedHosts{Allow: []string{"a.example.com"}}}
		assert.True(w, reaches("a.example.com"))
		assert.False(w, reaches("b.example.com"))
		s.Status.Hosts.Allow = []string{v1alpha1.AllHosts}
		assert.True(w, reaches("b.example.com"))
	})
}

func TestRules_FromALaggingCache_NeverUndoAList(t *testing.T) {
	inWorld(t, func(w *world) {
		w.state.sandboxes.GetStore().Bookmark("10")
		stored := &v1alpha1.SandboxList{ListMeta: metav1.ListMeta{ResourceVersion: "20"}}
		stored.Items = []v1alpha1.Sandbox{*w.box.DeepCopy()}
		stored.Items[0].Status.Hosts = &v1alpha1.HostsStatus{Generation: 1}
		w.Own.(*ownfake.Clientset).PrependReactor("list", "sandboxes",
			func(clienttesting.Action) (bool, runtime.Object, error) { return true, stored, nil })
		poll := func(version, revision string) (status int, set rules.Set) {
			report, err := json.Marshal(rules.Report{Version: version, Revision: revision})
			require.NoError(w, err)
			return w.call(ownToken, http.MethodPost, rules.RulesPath, string(report), &set), set
		}

		_, first := poll("", "")
		assert.Contains(w, first.Listed, podIP, "a new proxy")
		status, _ := poll(first.Version, first.Revision)
		assert.Equal(w, http.StatusServiceUnavailable, status, "it should ask another replica")
		_, set := poll("other", "1000")
		assert.Equal(w, first, set, "the store was restored to an earlier revision")
		_, set = poll("other", "9")
		assert.Equal(w, "10", set.Revision, "a proxy that is behind the cache costs no list")
	})
}
