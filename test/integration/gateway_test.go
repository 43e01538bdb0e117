package integration

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/framework/played"
)

func (w *world) gatewayToken(account string) string {
	w.t.Helper()
	w.ServiceAccount(w.t, w.namespace, account)
	token, err := w.GatewayToken(w.t.Context(), w.namespace, account)
	require.NoError(w.t, err)
	return token
}

func TestCallerToken_ThroughTheAggregator_ItsUserIsTheCaller(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	config, err := w.AsGateway(t.Context())
	require.NoError(t, err)
	ordinary, err := w.AsServiceAccount(t.Context(), w.namespace, runtimeName+"-facade")
	require.NoError(t, err)
	viaGateway, own, claim := versioned.NewForConfigOrDie(config), w.gatewayToken(runtimeName+"-facade"), w.bound("s")
	send := func(sender versioned.Interface, action string, body any, tokens ...string) (code int, id types.UID) {
		id = uuid.NewUUID()
		sender.SandboxV1alpha1().RESTClient().Post().Namespace(w.namespace).Resource("sandboxclaims").Name(claim.Name).SubResource(action).
			SetHeader(v1alpha1.CallerTokenHeader, tokens...).SetHeader(auditv1.HeaderAuditID, string(id)).Body(body).Do(t.Context()).StatusCode(&code)
		return code, id
	}
	anonymous := versioned.NewForConfigOrDie(w.servers.List[0].Direct(rest.AnonymousClientConfig(w.Config)))
	for action, body := range map[string]any{"acquire": framework.MakeAcquire(runtimeName, "s", handle), "touch": &v1alpha1.SandboxTouch{}, "release": &v1alpha1.SandboxRelease{}} {
		code, id := send(viaGateway, action, body, own)
		require.Equal(t, http.StatusCreated, code, action)
		event := audited(t, id)
		assert.Equal(t, "system:serviceaccount:"+w.namespace+":agent-facade", event.User.Username)
		assert.Equal(t, "system:serviceaccount:sandbox-system:sandbox-gateway", event.Annotations["sandbox.omnia/via"])

		for what, tt := range map[string]struct {
			sender versioned.Interface
			tokens []string
			code   int
		}{
			"the gateway in its own name":                 {viaGateway, nil, 403},
			"a stranger's token":                          {viaGateway, []string{w.gatewayToken("stranger")}, 403},
			"a stranger's token from an administrator":    {w.Sandbox, []string{w.gatewayToken("stranger")}, 403},
			"a token for the Kubernetes API":              {viaGateway, []string{ordinary.BearerToken}, 401},
			"a forged token from an administrator":        {w.Sandbox, []string{own[:len(own)-8]}, 401},
			"an empty token from an administrator":        {w.Sandbox, []string{""}, 401},
			"two tokens":                                  {viaGateway, []string{own, own}, 401},
			"a good token from nobody, at the own server": {anonymous, []string{own}, 401},
		} {
			code, _ := send(tt.sender, action, body, tt.tokens...)
			assert.Equal(t, tt.code, code, "%s: %s", action, what)
		}
	}
	assert.NoError(t, w.Sandbox.SandboxV1alpha1().RESTClient().Get().Namespace(w.namespace).Resource("sandboxclaims").
		SetHeader(v1alpha1.CallerTokenHeader, own).Do(t.Context()).Error(), "no other request looks at the header")
}

// hurried has a running call touch its claim again and again.
type hurried struct{ clock.RealClock }

func (h hurried) NewTimer(time.Duration) clock.Timer {
	return h.RealClock.NewTimer(5 * time.Millisecond)
}

func (w *world) gateway(tool played.Tool) (url string) {
	url, _ = played.Gateway(w.t, w.Cluster, hurried{}, tool)
	return url + "/mcp/" + w.namespace + "/"
}

func TestGateway_ARightIsRevoked_CallsEndWithinTenSeconds(t *testing.T) {
	t.Parallel()
	w := newWorld(t, onFakeNodes)
	w.bound("s")
	role := &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "acquirer"}, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{omniav1alpha1.GroupName}, Resources: []string{"agentruntimes"}, Verbs: []string{"acquire"}},
	}}
	binding := framework.Binding(w.namespace, "guest", rbacv1.RoleRef{Kind: "Role", Name: role.Name})
	w.Create(t, role, binding)
	url, _ := played.Gateway(t, w.Cluster, clock.RealClock{}, func(context.Context, string) error { return nil })
	guest := framework.ToolCaller{Client: &http.Client{}, Token: w.gatewayToken("guest")}
	var lastServed time.Time
	call := func(ctx context.Context) (string, error) {
		began := time.Now()
		said, err := guest.Run(ctx, url+"/mcp/"+w.namespace+"/agent/s", "true")
		if err == nil {
			lastServed = began
		}
		return said, nil
	}
	framework.Eventually(t, framework.PodTimeout, "the guest is served", call, func(string) bool { return !lastServed.IsZero() })
	require.NoError(t, w.Client.Delete(t.Context(), binding))
	revoked := time.Now()
	framework.Eventually(t, framework.PodTimeout, "the guest is refused", call, func(said string) bool { return strings.Contains(said, "Forbidden") })
	assert.Less(t, lastServed.Sub(revoked), 10*time.Second)
}

func TestGateway_ReleasedAtOneReplicaWhileACallRunsAtAnother_StaysScheduled(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(10) })
	agent, other := framework.ToolCaller{Client: &http.Client{}, Token: s.gatewayToken(runtimeName + "-facade")}, s.gateway(nil)
	one := s.gateway(func(ctx context.Context, session string) error {
		if said := agent.Send(ctx, http.MethodDelete, other+"small/"+session, ""); !strings.HasPrefix(said, "204") {
			return errors.New(said)
		}
		return nil
	})
	s.releasesHold(func(session string) error {
		_, err := agent.Run(t.Context(), one+"small/"+session+"/shell", session)
		return err
	})
}

func TestGateway_NextCallAfterTheEnd_KeepsAllSandboxesOfTheSession(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	url := w.gateway(func(context.Context, string) error { return nil }) + "agent/s"
	agent := framework.ToolCaller{Client: &http.Client{}, Token: w.gatewayToken(runtimeName + "-facade")}
	first, second := w.bound("s"), w.boundAs("s", "shell/second")
	for _, step := range []struct {
		method, query string
		released      [2]bool
	}{
		{http.MethodDelete, "?instance=second", [2]bool{false, true}},
		{http.MethodPost, "", [2]bool{false, true}},
		{http.MethodDelete, "", [2]bool{true, true}},
		{http.MethodPost, "", [2]bool{false, false}},
	} {
		require.Regexp(t, `^204|run_command`, agent.Send(t.Context(), step.method, url+step.query, `{"jsonrpc":"2.0","id":1,"method":"tools/list"}`))
		for i, claim := range []string{first.Name, second.Name} {
			assert.Equal(t, step.released[i], w.get(claim, &v1alpha1.SandboxClaim{}).(*v1alpha1.SandboxClaim).Status.ReleaseAt != nil, "%+v", step)
		}
	}
}

func TestGateway_DeclaredMount_NeedsAValidDelegationOnlyForANewSandbox(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t)
	url := w.gateway(func(context.Context, string) error { return nil }) + "agent/s/shell"
	call := func(query, delegation string) string {
		request, err := http.NewRequest(http.MethodPost, url+query, strings.NewReader(`{"jsonrpc":"2.0","id":1,"method":"tools/list"}`))
		require.NoError(t, err)
		request.Header = http.Header{"Authorization": {"Bearer " + w.gatewayToken(runtimeName+"-facade")}, v1alpha1.DelegationHeader: {delegation}}
		return framework.Said(http.DefaultClient.Do(request))
	}
	const wiki = "?mountRole=" + framework.ProjectRole + "&mountId=wiki"
	valid := shared.issuer.Claims(declarer, "s", runtimeName, w.namespace)
	expired := shared.issuer.Sign(valid.With("exp", time.Now().Add(-time.Minute).Unix()))
	assert.Contains(t, call(wiki, expired), "DelegationRefused")
	assert.Contains(t, call(wiki, shared.issuer.Sign(valid)), "run_command")
	assert.Contains(t, call(wiki, expired), "run_command")
	assert.Contains(t, call("", ""), "run_command")
	assert.Contains(t, call(wiki+"2", expired), "DelegationRefused")

	claim := w.bound("s")
	assert.Equal(t, declarer, claim.Spec.DeclaredBy)
	require.NoError(t, w.deleted(claim.Name))
	w.Gone(t, claim)
	assert.Contains(t, call("", ""), "SandboxEnded", "it never goes on without the mount")
}
