package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// Whoever has one of Kubernetes' own roles in a namespace sees what is there, and makes none of it.
func TestPeoplesRoles_SeeClaimsAndClasses_MakeNone(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	for _, role := range []string{"view", "edit", "admin"} {
		t.Run(role, func(t *testing.T) {
			account := role + "er"
			w.ServiceAccount(t, w.namespace, account)
			w.bind(t, account, rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role})
			may := func(verb, resource, subresource string) bool { return w.may(t, account, verb, resource, subresource) }
			framework.Eventually(t, framework.NoticeTimeout, "the role is aggregated", func(context.Context) (bool, error) {
				return may("list", "sandboxclaims", ""), nil
			}, func(yes bool) bool { return yes })
			for _, resource := range []string{"sandboxclaims", "sandboxes", "sandboxclasses", "workspacedirectories", "projectversions", "connections", "connectionsessions", "agents", "agentsessions"} {
				assert.True(t, may("get", resource, "") && may("watch", resource, ""), resource)
				for _, verb := range []string{"create", "update", "patch", "delete", "deletecollection"} {
					assert.False(t, may(verb, resource, ""), "%s %s", verb, resource)
				}
			}
			assert.True(t, may("get", "sandboxclaims", "status"))
			assert.False(t, may("update", "sandboxclaims", "status"), "the server reads a claim's status back as its own")
			for _, action := range []string{"acquire", "touch", "release", "sync", "enrol"} {
				assert.False(t, may("create", "sandboxclaims", action), action)
			}
			assert.False(t, may("create", "projectversions", "undo") || may("create", "projectversions", "retry"), "these change a project")
			assert.False(t, may("get", "projectversions", "diff"), "it has the contents of files")
			assert.False(t, may("use", "trusttiers", "") || may("impersonate", "users", "") || may("create", "agentsessions", "result"))
		})
	}
}

func TestAdmin_WithoutOmnia_SeesTheLimitsOfItsRuntime(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	w.bind(t, "admin", rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "admin"})
	for _, resource := range []string{"agentruntimes", "toolregistries"} {
		w.mayOnce(t, "admin", authorizationv1.ResourceAttributes{Verb: "list", Group: omniav1alpha1.GroupName, Resource: resource})
	}
	w.Create(t, &omniav1alpha1.AgentRuntime{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "plain"},
		Spec:       omniav1alpha1.AgentRuntimeSpec{Sandbox: &omniav1alpha1.AgentRuntimeSandbox{Enabled: true}},
	})

	table := w.kubectl(t, "get", "agentruntime", "plain", "--as=system:serviceaccount:"+w.namespace+":admin")

	assert.Regexp(t, fmt.Sprintf(`^NAME +ENABLED +MAX-CONCURRENT +MAX-PER-SESSION +IDLE-TIMEOUT +AGE\nplain +true +%d +%d +%gm `,
		omniav1alpha1.DefaultMaxConcurrent, omniav1alpha1.DefaultMaxPerSession, omniav1alpha1.DefaultIdleTimeout.Minutes()), table)
}

func TestSessionRoles_EachAllowsOnlyItsOwnPart(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	for role, want := range map[string][]string{
		"session-user":    {"agentsessions", "agentsessions/activity"},
		"session-gateway": {"agentsessions/activity", "agentsessions/result"},
		"agent-editor":    {"agents"},
		"governor":        {"trusttiers", "sovereigntypolicies", "agentrevocations"},
	} {
		w.bind(t, role, rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "omnia-sandboxes:" + role})
		framework.Eventually(t, framework.NoticeTimeout, "what "+role+" may create", func(context.Context) ([]string, error) {
			all := []string{"agentsessions", "agentsessions/activity", "agentsessions/result", "agents", "trusttiers", "sovereigntypolicies", "agentrevocations"}
			return slices.DeleteFunc(all, func(name string) bool {
				resource, subresource, _ := strings.Cut(name, "/")
				return !w.may(t, role, "create", resource, subresource)
			}), nil
		}, func(got []string) bool { return slices.Equal(got, want) })
		assert.False(t, w.may(t, role, "use", "trusttiers", "") || w.may(t, role, "impersonate", "users", "") || w.may(t, role, "update", "agentsessions", "status"), role)
	}
}

// bind gives a role in the world's namespace to a ServiceAccount there.
func (w *world) bind(t *testing.T, account string, role rbacv1.RoleRef) {
	t.Helper()
	w.Create(t, framework.Binding(w.namespace, account, role))
}

// may says what RBAC allows a ServiceAccount in the world's namespace, without the groups that every ServiceAccount is in.
func (w *world) may(t *testing.T, account, verb, resource, subresource string) bool {
	t.Helper()
	return w.allows(t, account, authorizationv1.ResourceAttributes{Verb: verb, Group: v1alpha1.GroupName, Resource: resource, Subresource: subresource})
}

// mayOnce waits until the cluster has heard that a ServiceAccount may do something. The sandbox servers remember a refusal
// for a while: let none happen before.
func (w *world) mayOnce(t *testing.T, account string, action authorizationv1.ResourceAttributes) {
	t.Helper()
	framework.Eventually(t, framework.NoticeTimeout, account+" may "+action.Verb+" "+action.Resource, func(context.Context) (bool, error) {
		return w.allows(t, account, action), nil
	}, func(allowed bool) bool { return allowed })
}

func (w *world) allows(t *testing.T, account string, action authorizationv1.ResourceAttributes) bool {
	t.Helper()
	action.Namespace = w.namespace
	review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
		User: "system:serviceaccount:" + w.namespace + ":" + account, ResourceAttributes: &action,
	}}
	answer, err := w.Kube.AuthorizationV1().SubjectAccessReviews().Create(t.Context(), review, metav1.CreateOptions{})
	require.NoError(t, err)
	return answer.Status.Allowed
}
