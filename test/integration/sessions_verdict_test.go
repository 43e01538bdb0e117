package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// creatingCommands are the commands by which kubectl creates an object, each under a name for that object.
var creatingCommands = map[string]string{"created": "create", "applied": "apply --server-side"}

// submit gives a session of coder to a command of kubectl, and returns all that kubectl printed.
func (w *world) submit(command, name, spec string) string {
	cmd := w.KubectlCommand(w.t.Context(), append(strings.Fields(command), "--namespace", w.namespace, "--filename=-", "--validate=false")...)
	cmd.Stdin = strings.NewReader("apiVersion: sandbox.omnia/v1alpha1\nkind: AgentSession\nmetadata: {name: " + name + "}\nspec: {agentRef: {name: coder}, " + spec + "}")
	out, _ := cmd.CombinedOutput() // a refusal is in the text
	return string(out)
}

// person creates a ServiceAccount with one of the roles for people, waits until it may create the resource, and gives its user name.
func (w *world) person(account, role, resource, subresource string) string {
	w.ServiceAccount(w.t, w.namespace, account)
	w.bind(w.t, account, rbacv1.RoleRef{Kind: "ClusterRole", Name: "omnia-sandboxes:" + role})
	w.mayOnce(w.t, account, authorizationv1.ResourceAttributes{Verb: "create", Group: v1alpha1.GroupName, Resource: resource, Subresource: subresource})
	return "system:serviceaccount:" + w.namespace + ":" + account
}

// allow gives a ServiceAccount one further right.
func (w *world) allow(account, verb, group, resource, name string) {
	w.Create(w.t, &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: verb}, Rules: []rbacv1.PolicyRule{
		{Verbs: []string{verb}, APIGroups: []string{group}, Resources: []string{resource}, ResourceNames: []string{name}},
	}})
	w.bind(w.t, account, rbacv1.RoleRef{Kind: "Role", Name: verb})
	w.mayOnce(w.t, account, authorizationv1.ResourceAttributes{Verb: verb, Group: group, Resource: resource, Name: name})
}

func TestSession_AsksForTooMuch_KubectlWarns(t *testing.T) {
	t.Parallel()
	w := newSessionWorld(t, func(tier *v1alpha1.TrustTierSpec) { tier.MaxSessionTTL = &metav1.Duration{Duration: time.Hour} })
	for name, command := range creatingCommands {
		assert.Regexp(t, "Warning: ScopeEscalation: .*tools:deploy", w.submit(command, name, `scopes: ["tools:git", "tools:deploy"]`))
		status := w.Session(t, w.namespace, name, framework.HasReason(v1alpha1.ReasonScopeEscalation)).Status
		assert.Equal(t, v1alpha1.SessionFailed, status.Phase)
		assert.Empty(t, status.SandboxName)

		require.Contains(t, w.submit(command, name+"-long", "ttl: 720h"), "Warning: TTLClamped: ")
		status = w.Session(t, w.namespace, name+"-long", framework.Running).Status
		assert.True(t, apimeta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionTTLClamped))
		assert.Equal(t, time.Hour, status.ExpiresAt.Sub(status.StartedAt.Time))
	}
}

func TestSession_ForSomebodyElse_NeedsImpersonate(t *testing.T) {
	t.Parallel()
	w := newSessionWorld(t)
	bob := w.person("bob", "session-user", "agentsessions", "")
	w.allow("bob", "impersonate", v1alpha1.GroupName, "users", "carol")
	for name, command := range creatingCommands {
		command += " --as=" + bob
		assert.Regexp(t, `\(Forbidden\).*impersonate.*users.sandbox.omnia`, w.submit(command, name, "user: alice"))
		require.NotContains(t, w.submit(command, name, "user: carol"), "rror")
		assert.Equal(t, &v1alpha1.Principal{User: "carol", VerifiedBy: v1alpha1.VerifiedByTrustedCreators}, w.Session(t, w.namespace, name, framework.Running).Status.Principal)
		for range 1 + strings.Count(command, "apply") { // What the server has filled in must not break a second apply.
			require.NotContains(t, w.submit(command, name+"-own", ""), "rror")
		}
		own := w.Session(t, w.namespace, name+"-own", framework.Running).Status.Principal
		assert.Equal(t, []string{bob, v1alpha1.VerifiedByRequester}, []string{own.User, own.VerifiedBy})
	}
}

// A ServiceAccount's token stands in for an ID token: the server only asks whether kube-apiserver accepts it.
func TestSession_UserAssertion_RunsForTheTokensUser(t *testing.T) {
	t.Parallel()
	w := newSessionWorld(t)
	w.ServiceAccount(t, w.namespace, "alice")
	alice, err := w.AsServiceAccount(t.Context(), w.namespace, "alice")
	require.NoError(t, err)
	w.Create(t, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "id"}, StringData: map[string]string{"token": alice.BearerToken, "forged": "a.b.c"}})
	create := "create --as=" + w.person("portal", "session-user", "agentsessions", "")
	w.allow("portal", "get", "", "secrets", "id")

	assert.Regexp(t, `\(Forbidden\).*get.*theirs`, w.submit(create, "s", "userAssertionRef: {name: theirs}"))
	assert.Regexp(t, `\(Forbidden\).*get.*theirs`, w.submit(create, "s", "input: {configMapRef: {name: theirs}}"))
	require.Contains(t, w.submit(create, "s", "userAssertionRef: {name: id}"), "created")
	principal := w.Session(t, w.namespace, "s", framework.Running).Status.Principal
	assert.Equal(t, []string{"system:serviceaccount:" + w.namespace + ":alice", v1alpha1.VerifiedByIDToken}, []string{principal.User, principal.VerifiedBy})
	assert.Contains(t, principal.Groups, "system:serviceaccounts")
	for name, spec := range map[string]string{"forged": "userAssertionRef: {name: id, key: forged}", "another": "userAssertionRef: {name: id}, user: carol"} {
		require.Contains(t, w.submit(create, name, spec), "created")
		assert.Nil(t, w.Session(t, w.namespace, name, framework.HasReason(v1alpha1.ReasonPrincipalUnverified)).Status.Token)
	}
}

func TestAgent_WhoeverWritesItsSpec_MustBeAllowedToUseItsTier(t *testing.T) {
	t.Parallel()
	w, ctx := newSessionWorld(t), t.Context()
	w.person("editor", "agent-editor", "agents", "")
	w.allow("editor", "use", v1alpha1.GroupName, "trusttiers", "strict")
	editor, own, others := w.clientOf(w.namespace, "editor"), framework.MakeAgent("own", w.namespace, "strict"), framework.MakeAgent(coder, w.namespace, "")
	require.NoError(t, editor.Create(ctx, own))
	weak := framework.MakeAgent("weak", w.namespace, w.namespace)
	weak.SetGroupVersionKind(v1alpha1.SchemeGroupVersion.WithKind("Agent"))
	for _, err := range []error{
		editor.Patch(ctx, weak, client.RawPatch(types.ApplyPatchType, []byte(framework.Show(weak))), client.FieldOwner("editor")),
		editor.Create(ctx, weak),
		editor.Patch(ctx, own, merge(`{"spec":{"trustTierRef":{"name":"`+w.namespace+`"}}}`)),
		editor.Patch(ctx, others, merge(`{"spec":{"scopes":["tools:deploy"]}}`)),
	} {
		require.True(t, apierrors.IsForbidden(err), "%v", err)
		assert.ErrorContains(t, err, "use TrustTier "+w.namespace)
	}
	assert.NoError(t, editor.Patch(ctx, others, merge(`{"metadata":{"labels":{"a":"b"}}}`)))
}

func TestSession_GatewaysRole_ReportsActivityAndResultUntilTheEnd(t *testing.T) {
	t.Parallel()
	w, ctx := newSessionWorld(t), t.Context()
	w.person("gateway", "session-gateway", "agentsessions", "result")
	config, err := w.AsServiceAccount(ctx, w.namespace, "gateway")
	require.NoError(t, err)
	gateway, s := versioned.NewForConfigOrDie(config).SandboxV1alpha1(), w.session("s", framework.Running)
	post := func(action, body string) error {
		return gateway.RESTClient().Post().Namespace(w.namespace).Resource("agentsessions").Name(s.Name).SubResource(action).Body([]byte(body)).Do(ctx).Error()
	}
	assert.False(t, w.may(t, "gateway", "patch", "agentsessions", "") || w.may(t, "gateway", "patch", "agentsessions", "status"))

	assert.Nil(t, s.Status.LastActivityAt)
	require.NoError(t, post("activity", ""))
	assert.NotNil(t, w.Session(t, w.namespace, s.Name, framework.Running).Status.LastActivityAt)
	assert.True(t, apierrors.IsInvalid(post("result", `{"spec":{"result":"Revoked"}}`)))
	require.NoError(t, post("result", `{"spec":{"result":"Succeeded"}}`))
	require.NoError(t, post("result", `{"spec":{"result":"Failed","message":"the tests fail"}}`))
	outcome := w.exit(s, 0)
	assert.Equal(t, []string{"Failed", v1alpha1.ReasonAgentReported, "the tests fail"}, []string{string(outcome.Result), outcome.Reason, outcome.Message})

	for _, err := range []error{post("activity", ""), post("result", `{"spec":{"result":"Succeeded"}}`)} {
		var refusal *apierrors.StatusError
		require.ErrorAs(t, err, &refusal)
		assert.Regexp(t, `^409 SessionEnded .*ended \(Failed\).*create another session`, fmt.Sprintf("%d %s %s", refusal.ErrStatus.Code, refusal.ErrStatus.Reason, err))
	}
}
