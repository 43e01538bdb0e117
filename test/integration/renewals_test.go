package integration

import (
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// renewer sends renewals as the gateway does, and counts the POSTs that reach kube-apiserver.
type renewer struct {
	*world
	api            versioned.Interface
	next           http.RoundTripper
	alone, batches atomic.Int32
}

func (w *world) renewer(config *rest.Config) *renewer {
	r := &renewer{world: w}
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		r.next = next
		return gateway.ForCallers(r)
	})
	r.api = versioned.NewForConfigOrDie(config)
	return r
}

func (r *renewer) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Header.Get(v1alpha1.CallerTokenHeader) != "" {
		r.alone.Add(1)
	} else if request.Method == http.MethodPost {
		r.batches.Add(1)
	}
	return r.next.RoundTrip(request)
}

// renewInBatch repeats a renewal until it follows another closely enough to be put into a batch. It returns that one's
// error, and whether it was also sent by itself.
func (r *renewer) renewInBatch(token, session string) (alone bool, err error) {
	body := framework.MakeAcquire(runtimeName, session, handle)
	body.Spec.MustExist = true
	body.Spec.UsedAt = &metav1.MicroTime{Time: time.Unix(0, 0)}
	ctx := renewals.MayDelay(core.WithToken(r.t.Context(), token))
	require.Eventually(r.t, func() bool {
		r.alone.Store(0)
		r.batches.Store(0)
		claims := r.api.SandboxV1alpha1().SandboxClaims(r.namespace)
		_, err = claims.Acquire(ctx, v1alpha1.AnyClaim, body, metav1.CreateOptions{})
		return r.batches.Load() > 0
	}, framework.Shortly, time.Millisecond)
	return r.alone.Load() > 0, err
}

func TestBatchOfRenewals_IsServedAsEachCaller_AndOnlyFromTheGateway(t *testing.T) {
	t.Parallel()
	w := newWorld(t, onFakeNodes)
	config, err := w.AsGateway(t.Context())
	require.NoError(t, err)
	w.bound("s")
	own, stranger := w.gatewayToken(runtimeName+"-facade"), w.gatewayToken("stranger")
	asGateway, asAdministrator := w.renewer(config), w.renewer(rest.CopyConfig(w.Config))
	for name, tt := range map[string]struct {
		token, session string
		want           func(error) bool
	}{
		"its own":            {own, "s", func(err error) bool { return err == nil }},
		"one that has ended": {own, "none", v1alpha1.IsSandboxEnded},
		"a stranger":         {stranger, "s", apierrors.IsForbidden},
		"a forged token":     {own[:len(own)-8], "s", apierrors.IsUnauthorized},
	} {
		for _, sender := range []*renewer{asGateway, asAdministrator} {
			alone, err := sender.renewInBatch(tt.token, tt.session)
			assert.True(t, tt.want(err), "%s: %v", name, err)
			assert.Equal(t, sender != asGateway, alone, name)
		}
	}
}

func TestBatchOfRenewals_EachIsAuditedAndAdmitted(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	config, err := w.AsGateway(t.Context())
	require.NoError(t, err)
	claim := w.bound("s")
	w.bound("denied")
	own, asGateway := w.gatewayToken(runtimeName+"-facade"), w.renewer(config)
	_, err = asGateway.renewInBatch(own, "s")
	require.NoError(t, err)

	events, err := auditEvents(shared.auditLog)
	require.NoError(t, err)
	events = slices.DeleteFunc(events, func(e auditv1.Event) bool {
		return e.Annotations["sandbox.omnia/claim"] != claim.Name || e.ObjectRef.Namespace != w.namespace
	})
	last := events[len(events)-1]
	assert.Equal(t, "system:serviceaccount:"+w.namespace+":"+runtimeName+"-facade", last.User.Username)
	assert.Equal(t, "system:serviceaccount:sandbox-system:sandbox-gateway", last.Annotations["sandbox.omnia/via"])
	assert.Equal(t, "acquire", last.ObjectRef.Subresource)
	assert.Contains(t, string(last.RequestObject.Raw), `"usedAt"`)
	assert.Contains(t, string(last.ResponseObject.Raw), `"reusableForSeconds":4`)
	assert.NotContains(t, string(last.ResponseObject.Raw), "renewalToken")

	w.policy("sandboxclaims/acquire", admissionregistrationv1.Validation{
		Expression:        `object.spec.sessionID != "denied"`,
		MessageExpression: `"a " + request.kind.kind + " by " + request.userInfo.username + " is denied"`,
	}, admissionregistrationv1.Deny)
	w.dryRunRefused("denied", "is denied")
	alone, err := asGateway.renewInBatch(own, "denied")
	assert.False(t, alone)
	assert.ErrorContains(t, err, "a SandboxAcquire by "+last.User.Username+" is denied")
}
