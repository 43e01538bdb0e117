package integration

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// enrolmentWorld has the Connection site, to which ann and bob may sign in, and browsers on fake nodes. The test plays their programs.
func enrolmentWorld(t *testing.T, perUser bool) *world {
	w := &world{Cluster: shared.cluster, servers: shared.servers, t: t, namespace: shared.cluster.Namespace(t)}
	require.NoError(t, w.LoadImages(t.Context(), map[string]image.Spec{"./cmd/sandbox-egress": {Reference: framework.EgressImage}}))
	classes, err := w.BrowserClasses(w.namespace, framework.MakeClass("").OnFakeNodes())
	require.NoError(t, err)
	connection, operators := (&framework.Tracker{}).ForumConnection(w.namespace, "/login"), framework.Binding(w.namespace, "any", rbacv1.RoleRef{Kind: "ClusterRole", Name: "omnia-sandboxes:operator"})
	connection.Spec.PerUser, operators.Subjects = perUser, []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: "ann"}, {Kind: rbacv1.UserKind, Name: "bob"}}
	w.Create(t, append(framework.MaySignIn(w.namespace, "ann", "bob"), operators, connection, w.servers.PodPortsPolicy(w.namespace), classes[0], classes[1])...)
	w.agent = w.AgentWith(t, runtimeName, framework.MakeToolRegistry("tools", w.namespace).SandboxOf("shell", v1alpha1.SandboxClassKind, "browser").Binds("site"))
	return w
}

// enrols gives the pod of a person's enrolment, once that is Bound.
func (w *world) enrols(name string) (v1alpha1.SandboxEnrolStatus, *corev1.Pod) {
	w.t.Helper()
	status, err := framework.Enrol(w.t.Context(), w.AsPerson(name), w.namespace)
	require.NoError(w.t, err)
	require.Equal(w.t, v1alpha1.PhaseBound, status.Phase, "%+v", status)
	return status, w.PodOf(w.t, w.namespace, status.ClaimUID)
}

func (w *world) stores(pod *framework.PodCaller, at *framework.Server, name string) string {
	return pod.Call(w.t.Context(), at, http.MethodPut, browsersession.StorePath, fmt.Sprintf(`{"cookies":[{"value":%q}]}`, doubles.ForumCookie+name))
}

// signsIn plays a whole enrolment.
func (w *world) signsIn(name string) v1alpha1.SandboxEnrolStatus {
	w.t.Helper()
	status, pod := w.enrols(name)
	require.Equal(w.t, "204 ", w.stores(w.asPod(pod), w.servers.List[0], name))
	require.NoError(w.t, w.Exit(w.t.Context(), pod, 0))
	w.Claim(w.t, w.namespace, status.ClaimName, framework.InPhase(v1alpha1.PhaseCompleted))
	return status
}

func (w *world) asPerson(name string) versioned.Interface {
	set, err := versioned.NewForConfig(w.AsPerson(name))
	require.NoError(w.t, err)
	return set
}

// sessionOf acquires, and gives the browser session with which the sandbox starts.
func (w *world) sessionOf(caller versioned.Interface, session string) (*v1alpha1.Sandbox, v1alpha1.BoundSession) {
	w.t.Helper()
	got, err := w.acquire(caller, session)
	require.NoError(w.t, err)
	s, err := w.SandboxOf(w.t.Context(), w.namespace, w.Claim(w.t, w.namespace, got.ClaimName, framework.Bound).UID)
	require.NoError(w.t, err)
	return s, s.Spec.Egress.Sessions[0]
}

func (w *world) poolSays(reason string) {
	w.t.Helper()
	framework.Eventually(w.t, framework.BoundTimeout, "the pool says "+reason, func(ctx context.Context) (*v1alpha1.SandboxPoolList, error) {
		return w.Sandbox.SandboxV1alpha1().SandboxPools(w.namespace).List(ctx, metav1.ListOptions{})
	}, func(pools *v1alpha1.SandboxPoolList) bool {
		return v1alpha1.ReadyCondition(pools.Items[0].Status.Conditions).Reason == reason
	})
}

func TestEnrolment_ANewSignIn_ReplacesFreeSandboxes_AndItsDeletionSignsOut(t *testing.T) {
	w := enrolmentWorld(t, false)
	_, err := w.acquire(w.agent, "early")
	require.Equal(t, v1alpha1.StatusReasonNotEnrolled, apierrors.ReasonForError(err), "%v", err)
	w.Create(t, framework.MakePool(w.namespace, runtimeName, "shell", 1))
	w.poolSays(v1alpha1.ReasonNotEnrolled)

	anns := w.signsIn("ann")
	free := w.FreeSandboxes(t, w.namespace, 1)[0]
	warm, session := w.sessionOf(w.agent, "first")
	assert.Equal(t, free.Name, warm.Name)
	assert.Equal(t, anns.ClaimUID, session.ClaimUID)
	outdated := w.FreeSandboxes(t, w.namespace, 1)[0]
	assert.Regexp(t, `site +<shared> +`+delegation.Pseudonym("ann")+` +\d+s ago`, w.kubectl(t, "get", "connsess", "-n", w.namespace))
	assert.Regexp(t, `site +forum.example.com +Passthrough +<none> +True`, w.kubectl(t, "get", "conn", "-n", w.namespace))

	bobs := w.signsIn("bob")
	_, session = w.sessionOf(w.agent, "second")
	assert.Equal(t, bobs.ClaimUID, session.ClaimUID)
	w.Gone(t, &outdated)

	w.kubectl(t, "delete", "connsess", "--all", "-n", w.namespace)
	_, err = w.acquire(w.agent, "late")
	require.Equal(t, v1alpha1.StatusReasonNotEnrolled, apierrors.ReasonForError(err), "%v", err)
	w.poolSays(v1alpha1.ReasonNotEnrolled)
	assert.Equal(t, warm.Name, w.bound("first").Status.SandboxName, "a Bound claim is not checked again")
}

func TestEnrolment_PerUser_EachGetsTheirOwnSession_NeverFromAPool(t *testing.T) {
	w := enrolmentWorld(t, true)
	w.Create(t, framework.MakePool(w.namespace, runtimeName, "shell", 1))
	anns := w.signsIn("ann")
	_, err := w.acquire(w.asPerson("bob"), "bob")
	require.Equal(t, v1alpha1.StatusReasonNotEnrolled, apierrors.ReasonForError(err), "%v", err)
	for name, stored := range map[string]v1alpha1.SandboxEnrolStatus{"ann": anns, "bob": w.signsIn("bob")} {
		s, session := w.sessionOf(w.asPerson(name), name)
		assert.Equal(t, v1alpha1.BoundSession{Connection: "site", Subject: delegation.Pseudonym(name), ClaimUID: stored.ClaimUID, StateFile: "/session/state.json"}, session)
		assert.Empty(t, s.Spec.PoolName)
	}
	w.poolSays(v1alpha1.ReasonNotPoolable)
	for session, caller := range map[string]versioned.Interface{"of-nobody": w.agent, "ann": w.asPerson("bob")} {
		_, err = w.acquire(caller, session)
		assert.Equal(t, v1alpha1.StatusReasonUserNotVerified, apierrors.ReasonForError(err), "%v", err)
	}

	ofAnn, err := w.acquire(w.asPerson("ann"), "ann")
	require.NoError(t, err)
	for _, token := range []string{"", "no token"} {
		err = w.asPerson("bob").SandboxV1alpha1().RESTClient().Get().Namespace(w.namespace).Resource("sandboxclaims").Name(ofAnn.ClaimName).SubResource("proxy", "mcp").
			SetHeader(v1alpha1.DelegationHeader, token).Do(t.Context()).Error()
		assert.Equal(t, v1alpha1.StatusReasonUserNotVerified, apierrors.ReasonForError(err), "%v", err)
	}

	workspace := framework.MakeWorkspace(w.namespace)
	w.CreateWorkspace(t, workspace)
	token := shared.issuer.Sign(shared.issuer.Claims(delegation.Pseudonym("ann"), "for-ann", runtimeName, workspace.Name))
	delegated := framework.Eventually(t, framework.NoticeTimeout, "the agent acquires for ann", func(context.Context) (*v1alpha1.SandboxAcquire, error) {
		answer := &v1alpha1.SandboxAcquire{}
		result, _ := w.call(v1alpha1.AnyClaim, "acquire", framework.MakeAcquire(runtimeName, "for-ann", handle), token)
		return answer, result.Into(answer)
	}, func(*v1alpha1.SandboxAcquire) bool { return true })
	assert.Equal(t, delegation.Pseudonym("ann"), w.read(delegated.Status.ClaimName).Spec.Connections[0].Subject)
}

func TestEnrolment_TheLeaderIsKilledMidway_ItCompletes_AndStoresOnlyOnce(t *testing.T) {
	w := enrolmentWorld(t, false)
	ctx := t.Context()
	status, pod := w.enrols("ann")
	err := w.asPerson("bob").SandboxV1alpha1().RESTClient().Get().AbsPath(status.ViewPath).Do(ctx).Error()
	require.ErrorContains(t, err, "only the person who is signing in")
	require.ErrorContains(t, w.Sandbox.SandboxV1alpha1().RESTClient().Get().AbsPath(status.ViewPath).Do(ctx).Error(),
		"only the person", "not by cluster-admin either")

	browser := w.asPod(pod)
	leader, other := w.leader()
	w.startsAgain()
	require.NoError(t, leader.Kill())
	require.NoError(t, leader.RemoveEndpoint(ctx))
	require.Equal(t, "204 ", w.stores(browser, other, "ann"))
	assert.Regexp(t, "^409", w.stores(browser, other, "mallory"))
	require.NoError(t, w.Exit(ctx, pod, 0))
	claims := w.administratorOf(other).SandboxV1alpha1().SandboxClaims(w.namespace)
	claim := framework.Eventually(t, framework.FailoverTimeout, "the enrolment is Completed", func(ctx context.Context) (*v1alpha1.SandboxClaim, error) {
		return claims.Get(ctx, status.ClaimName, metav1.GetOptions{})
	}, framework.InPhase(v1alpha1.PhaseCompleted))
	assert.Equal(t, delegation.Pseudonym("ann"), claim.Spec.RequestedBy.Subject)

	assert.Regexp(t, "^410", w.stores(browser, other, "mallory"))
	require.NoError(t, w.Client.Delete(ctx, pod, client.GracePeriodSeconds(0)))
	framework.Eventually(t, framework.NoticeTimeout, "its token ends with the pod", func(context.Context) (string, error) { return w.stores(browser, other, "mallory"), nil },
		func(said string) bool { return strings.HasPrefix(said, "401") })
	audit, err := os.ReadFile(shared.auditLog)
	require.NoError(t, err)
	assert.Contains(t, string(audit), "/enrol")
	assert.NotContains(t, string(audit), doubles.ForumCookie)
}

func TestSignInRole_AllowsOnlyEnrolAndTheView(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	w.bind(t, "person", rbacv1.RoleRef{Kind: "ClusterRole", Name: "omnia-sandboxes:sign-in"})
	w.mayOnce(t, "person", authorizationv1.ResourceAttributes{Verb: "create", Group: v1alpha1.GroupName, Resource: "sandboxclaims", Subresource: "enrol"})
	assert.False(t, w.may(t, "person", "get", "sandboxclaims", "") || w.may(t, "person", "enrol", "connections", "") || w.may(t, "person", "create", "sandboxclaims", "acquire"))
	w.ServiceAccount(t, w.namespace, "person")
	config, err := w.AsServiceAccount(t.Context(), w.namespace, "person")
	require.NoError(t, err)
	err = versioned.NewForConfigOrDie(config).SandboxV1alpha1().RESTClient().Get().Namespace(w.namespace).Resource("sandboxclaims").Name(w.bound("s").Name).SubResource("proxy", "mcp").Do(t.Context()).Error()
	assert.ErrorContains(t, err, "an AgentRuntime that you may not act for")
}
