package podendpoint

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	hostfake "k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	ownfake "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/fake"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// world is an endpoint with one Sandbox, on the clock of synctest. A token is "namespace uid" of the proxy's pod. test/e2e/isolation tries real tokens.
type world struct {
	*testing.T
	*Endpoint
	box  *v1alpha1.Sandbox
	ring keys.Ring
}

const ownToken = setuptest.Namespace + " uid"

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, box: setuptest.Sandbox(setuptest.Claim("a")), ring: keys.Ring{{}}}
		setuptest.Connect(w.box)
		w.box.Status.PodIPs = []string{"10.1.0.1"}
		name := w.box.ProxyName()
		pod := func(namespace string) *corev1.Pod {
			return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, UID: "uid", Labels: map[string]string{v1alpha1.LabelSandboxUID: name}}}
		}
		host := hostfake.NewClientset(pod(setuptest.Namespace), pod("other"))
		host.PrependReactor("create", "tokenreviews", func(action clienttesting.Action) (bool, runtime.Object, error) {
			review := action.(clienttesting.CreateAction).GetObject().(*authenticationv1.TokenReview)
			namespace, uid, found := strings.Cut(review.Spec.Token, " ")
			if !found {
				return true, nil, assert.AnError
			}
			review.Status = authenticationv1.TokenReviewStatus{Authenticated: true, Audiences: review.Spec.Audiences, User: authenticationv1.UserInfo{
				Username: serviceaccount.MakeUsername(namespace, "default"),
				Extra:    map[string]authenticationv1.ExtraValue{serviceaccount.PodNameKey: {name}, serviceaccount.PodUIDKey: {uid}},
			}}
			return true, review, nil
		})
		own := ownfake.NewSimpleClientset(setuptest.Connection())
		require.NoError(t, own.Tracker().Create(v1alpha1.SchemeGroupVersion.WithResource("sandboxes"), w.box, setuptest.Namespace))
		w.Endpoint = New(Config{Host: host, Own: own, Keys: func() keys.Ring { return w.ring }, SessionOf: func(context.Context, string, string) string { return "s" }})
		require.True(t, w.state.start(t.Context()) && w.cluster.start(t.Context()))
		test(w)
	})
}

func (w *world) call(token, method, path, body string, answer any) int {
	request, response := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	request.Header.Set("Authorization", "Bearer "+token)
	if w.handler().ServeHTTP(response, request); response.Code == http.StatusOK && answer != nil {
		assert.NoError(w, json.Unmarshal(response.Body.Bytes(), answer))
	}
	return response.Code
}

// poll gives the next rules, and how long that took; nil if they have not changed.
func (w *world) poll(token, version string) (set *rules.Set, took time.Duration) {
	began := time.Now()
	w.call(token, http.MethodPost, rules.RulesPath+"?wait=20", `{"version":"`+version+`","missing":[{"name":"tracker","key":"token"}]}`, &set)
	return set, time.Since(began)
}

func TestRules_AreAnsweredWhenTheyChange(t *testing.T) {
	inWorld(t, func(w *world) {
		reason := func() string {
			synctest.Wait()
			return v1alpha1.ReadyCondition(w.state.connectionsIn(setuptest.Namespace)("tracker").Status.Conditions).Reason
		}
		first, _ := w.poll(ownToken, "old")
		assert.Equal(w, rules.Source{Sandbox: w.box.Name, Claim: "a", Session: "s"}, first.Sources[netip.MustParseAddr("10.1.0.1")])
		assert.Empty(w, reason(), "a report about other rules")
		same, took := w.poll(ownToken, first.Version)
		assert.True(w, same == nil && took == 20*time.Second)
		assert.Equal(w, v1alpha1.ReasonCredentialMissing, reason())

		time.AfterFunc(time.Second, func() { w.poll(ownToken, "old") })
		_, took = w.poll(ownToken, first.Version)
		assert.Equal(w, time.Second, took, "a pod has one wait")

		time.AfterFunc(time.Second, func() {
			w.box.DeletionTimestamp = &metav1.Time{}
			_, _ = w.Own.SandboxV1alpha1().Sandboxes(setuptest.Namespace).Update(w.Context(), w.box, metav1.UpdateOptions{})
		})
		next, took := w.poll(ownToken, first.Version)
		assert.Empty(w, next.Sources)
		assert.Equal(w, time.Second+batchDelay, took)
	})
}

func TestRules_TheReplicaLagsBehind_ItGivesNone(t *testing.T) {
	inWorld(t, func(w *world) {
		w.Own = ownfake.NewSimpleClientset()
		assert.Equal(w, http.StatusServiceUnavailable, w.call(ownToken, http.MethodPost, rules.RulesPath, "{}", nil))
	})
}

func TestAuthority_StaysWhenAKeyIsAdded_AndChangesWhenItIsLost(t *testing.T) {
	inWorld(t, func(w *world) {
		with := func(ring ...keys.Seal) (got rules.Authority) {
			w.ring = ring
			require.Equal(w, http.StatusOK, w.call(ownToken, http.MethodGet, rules.AuthorityPath, "", &got))
			return got
		}
		assert.Equal(w, []string{"tracker.example.com"}, with(keys.Seal{}).Domains)
		assert.Equal(w, with(keys.Seal{}), with(keys.Seal{1}, keys.Seal{}))
		assert.NotEqual(w, with(keys.Seal{}), with(keys.Seal{1}))
	})
}

func TestCalls_ThatAreRefused(t *testing.T) {
	inWorld(t, func(w *world) {
		foreign, _ := w.poll("other uid", "")
		assert.Zero(w, len(foreign.Connections)+len(foreign.Sources), "a pod of another namespace with the proxy's label")
		for path, body := range map[string]string{"?wait=-1": "{}", "": `{"version":"` + strings.Repeat("a", maxBodyBytes) + `"}`} {
			assert.Equal(w, http.StatusBadRequest, w.call(ownToken, http.MethodPost, rules.RulesPath+path, body, nil))
		}
		for token, want := range map[string]map[int]int{
			ownToken: {200: 20, 429: 80}, "other uid": {403: 20, 429: 80},
			setuptest.Namespace + " of-an-earlier-pod": {401: 80, 429: 20}, "gone uid": {401: 80, 429: 20}, "no-answer": {503: 80, 429: 20},
		} {
			time.Sleep(time.Minute)
			got := map[int]int{}
			for range 100 {
				got[w.call(token, http.MethodGet, rules.AuthorityPath, "", nil)]++
			}
			assert.Equal(w, want, got, token)
		}
	})
}
