package integration

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestAcquire_HundredRacedOverTwoServers_OneClaim(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	direct := w.direct()
	const callers = 100
	var wg sync.WaitGroup
	answers := make([]*v1alpha1.SandboxAcquireStatus, callers)
	for i := range callers {
		wg.Go(func() {
			got, err := w.acquire(direct[i%len(direct)], "raced")
			assert.NoError(t, err)
			answers[i] = got
		})
	}
	wg.Wait()
	created := 0
	for _, a := range answers {
		require.NotNil(t, a)
		assert.Equal(t, answers[0].ClaimUID, a.ClaimUID)
		if a.Created {
			created++
		}
	}
	assert.Equal(t, 1, created, "one caller created the claim")
	claims, err := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).List(t.Context(), metav1.ListOptions{})
	require.NoError(t, err)
	assert.Len(t, claims.Items, 1)
}

// onlyClaim waits for the namespace's one claim and gives its name.
func onlyClaim(t *testing.T, w *world) string {
	t.Helper()
	claims := framework.Eventually(t, framework.Shortly, "there is a claim", func(ctx context.Context) (*v1alpha1.SandboxClaimList, error) {
		return w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).List(ctx, metav1.ListOptions{})
	}, func(list *v1alpha1.SandboxClaimList) bool { return len(list.Items) == 1 })
	return claims.Items[0].Name
}

func unschedulable(claim *v1alpha1.SandboxClaim) bool {
	return framework.Reason(claim) == v1alpha1.ReasonUnschedulable
}

func TestCallers(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	c := w.Cluster
	c.ServiceAccount(t, w.namespace, "stranger")
	c.ServiceAccount(t, w.namespace, "gateway")
	_, err := w.Kubectl(t.Context(), "--namespace", w.namespace, "create", "role", "gateway", "--verb=acquire", "--resource=agentruntimes.omnia.altairalabs.ai", "--resource-name="+runtimeName)
	require.NoError(t, err)
	_, err = w.Kubectl(t.Context(), "--namespace", w.namespace, "create", "rolebinding", "gateway", "--role=gateway", "--serviceaccount="+w.namespace+":gateway")
	require.NoError(t, err)
	w.mayOnce(t, "gateway", authorizationv1.ResourceAttributes{Verb: "acquire", Group: omniav1alpha1.GroupName, Resource: "agentruntimes", Name: runtimeName})
	claim := w.bound("callers")

	account := func(name string) *rest.Config {
		config, err := c.AsServiceAccount(t.Context(), w.namespace, name)
		require.NoError(t, err)
		return config
	}
	nobody := rest.AnonymousClientConfig(c.Config)
	tests := map[string]struct {
		caller *rest.Config
		want   func(error) bool
	}{
		"the runtime's own ServiceAccount: served": {account(runtimeName + "-facade"), nil},
		"one with the verb acquire on it: served":  {account("gateway"), nil},
		"an administrator: served":                 {c.Config, nil},
		"a stranger: forbidden":                    {account("stranger"), apierrors.IsForbidden},
		"nobody: refused":                          {nobody, func(err error) bool { return apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) }},
	}
	routes := map[string]func(*rest.Config) *rest.Config{
		"through the aggregator": func(config *rest.Config) *rest.Config { return config },
		"directly":               w.servers.List[0].Direct,
	}
	for name, tt := range tests {
		for route, through := range routes {
			if name == "an administrator: served" && route == "directly" {
				continue // its client certificate is kube-apiserver's to know: group system:masters is told by the front proxy
			}
			t.Run(name+", "+route, func(t *testing.T) {
				set, err := versioned.NewForConfig(through(tt.caller))
				require.NoError(t, err)
				claims := set.SandboxV1alpha1().SandboxClaims(w.namespace)
				_, acquired := claims.Acquire(t.Context(), v1alpha1.AnyClaim, framework.MakeAcquire(runtimeName, "callers", handle), metav1.CreateOptions{})
				_, touched := claims.Touch(t.Context(), claim.Name, &v1alpha1.SandboxTouch{}, metav1.CreateOptions{})
				_, unknown := claims.Touch(t.Context(), "agent-sbx-none", &v1alpha1.SandboxTouch{}, metav1.CreateOptions{})
				_, released := claims.Release(t.Context(), "agent-sbx-none", &v1alpha1.SandboxRelease{}, metav1.CreateOptions{})
				if tt.want == nil {
					require.NoError(t, acquired)
					require.NoError(t, touched)
					return
				}
				for _, err := range []error{acquired, touched, unknown, released} {
					require.True(t, tt.want(err), "got %v", err)
				}
			})
		}
	}
}

func TestAcquire_ClassMissing_ReplacedOnceThenFailed(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	_, err := w.Kubectl(t.Context(), "delete", "csbc", w.class)
	require.NoError(t, err)
	w.valid("tools", omniav1alpha1.ReasonClassNotFound) // the controllers know that it is gone
	_, err = w.helper().Acquire(t.Context(), spec("s"))
	require.True(t, v1alpha1.IsSandboxFailed(err), "got %v", err)
	assert.Contains(t, err.Error(), w.class, "it quotes the claim's message")
	claim := w.Claim(t, w.namespace, onlyClaim(t, w), framework.Failed)
	assert.Equal(t, v1alpha1.ReasonClassNotFound, framework.Reason(claim))
	assert.NotEmpty(t, claim.Status.Replaces)
}

func TestAcquire_NamespaceThatTheClassDoesNotSelect_FailsUntilItHasTheLabel(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	w.kubectl(t, "patch", "csbc", w.class, "--type=merge", "--patch", `{"spec":{"namespaceSelector":{"matchLabels":{"shell":"allowed"}}}}`)
	w.valid("tools", omniav1alpha1.ReasonClassNotFound) // the controllers know the selector
	_, err := w.helper().Acquire(t.Context(), spec("s"))
	require.True(t, v1alpha1.IsSandboxFailed(err), "got %v", err)
	assert.Contains(t, err.Error(), "make its namespaceSelector match the namespace")
	assert.Equal(t, v1alpha1.ReasonClassNotFound, framework.Reason(w.Claim(t, w.namespace, onlyClaim(t, w), framework.Failed)))

	w.kubectl(t, "label", "namespace", w.namespace, "shell=allowed")
	w.valid("tools", omniav1alpha1.ReasonValid)
	framework.Eventually(t, framework.BoundTimeout, "the failed claim is replaced, and Bound", func(context.Context) (*v1alpha1.SandboxAcquireStatus, error) {
		return w.acquire(w.agent, "s")
	}, func(got *v1alpha1.SandboxAcquireStatus) bool { return got.Phase == v1alpha1.PhaseBound })
}
