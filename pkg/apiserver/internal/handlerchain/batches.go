package handlerchain

import (
	"context"
	"encoding/json"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/filters"
	"k8s.io/apiserver/pkg/endpoints/handlers/negotiation"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/metrics"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	genericapiserver "k8s.io/apiserver/pkg/server"
	genericfilters "k8s.io/apiserver/pkg/server/filters"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/authn"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/scheme"
)

// Batches serves the gateway's batches of renewals, which are most of a busy server's requests. Each renewal is
// authenticated, authorized, admitted, audited and counted as its caller's acquire. It skips the rest of the generic
// server's work, which takes several times as long as the acquire itself.
type Batches struct {
	// Gateway is the only user who may send a batch.
	Gateway     string
	Credentials *authn.Credentials

	// Config.New sets the remaining fields, because the handlers are built before the registries.
	Acquire   rest.NamedCreater
	Admission admission.Interface
	// CatchUp returns a context whose renewals read their claims from the cache, once that is up to date.
	CatchUp func(context.Context) context.Context
}

// serveBefore passes all requests but the gateway's batches to next.
func (b *Batches) serveBefore(next http.Handler, c *genericapiserver.Config) http.Handler {
	byGateway := sentBy(b.Gateway, c.Authentication.RequestHeaderConfig)
	split := renewals.Split(b.chain(c), byGateway)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if renewals.IsBatch(r) && byGateway(r) {
			split.ServeHTTP(w, r.WithContext(b.CatchUp(r.Context())))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// chain returns the handler of one renewal. Its filters are in the order of the generic server's.
func (b *Batches) chain(c *genericapiserver.Config) http.Handler {
	sender := authenticator.RequestFunc(func(*http.Request) (*authenticator.Response, bool, error) {
		return &authenticator.Response{User: &user.DefaultInfo{Name: b.Gateway}}, true, nil
	})
	caller := FinishReviews(WithCallerToken(sender, b.Credentials))
	failed := filters.Unauthorized(c.Serializer)
	failed = filters.WithFailedAuthenticationAudit(failed, c.AuditBackend, c.AuditPolicyRuleEvaluator)

	version := v1alpha1.SchemeGroupVersion
	var chain http.Handler = metrics.InstrumentHandlerFunc(http.MethodPost, version.Group, version.Version,
		"sandboxclaims", "acquire", "resource", metrics.APIServerComponent, false, "", b.serveRenewal)
	chain = filters.WithAuthorization(refuseUnverified(chain), c.Authorization.Authorizer, c.Serializer)
	chain = filters.WithAudit(chain, c.AuditBackend, c.AuditPolicyRuleEvaluator, c.LongRunningFunc)
	chain = filters.WithAuthentication(chain, caller, failed, nil, c.Authentication.RequestHeaderConfig)
	chain = filters.WithRequestReceivedTimestamp(filters.WithRequestInfo(chain, c.RequestInfoResolver))
	return markGateway(filters.WithAuditInit(genericfilters.WithPanicRecovery(chain, c.RequestInfoResolver)))
}

func (b *Batches) serveRenewal(w http.ResponseWriter, r *http.Request) {
	var sent v1alpha1.SandboxAcquire
	if err := json.NewDecoder(r.Body).Decode(&sent); err != nil || sent.Spec.UsedAt == nil {
		refuse(w, r, apierrors.NewBadRequest("a batch may only have renewals: send a SandboxAcquire with spec.usedAt"))
		return
	}
	info, _ := request.RequestInfoFrom(r.Context())
	answer, err := b.renew(request.WithNamespace(r.Context(), info.Namespace), &sent)
	if err != nil {
		refuse(w, r, err)
		return
	}
	responsewriters.WriteObjectNegotiated(scheme.Codecs, negotiation.DefaultEndpointRestrictions, v1alpha1.SchemeGroupVersion,
		w, r, http.StatusCreated, answer, false)
}

func (b *Batches) renew(ctx context.Context, sent *v1alpha1.SandboxAcquire) (runtime.Object, error) {
	scheme.Scheme.Default(sent)
	body := &sandbox.SandboxAcquire{}
	if err := v1alpha1.Convert_v1alpha1_SandboxAcquire_To_sandbox_SandboxAcquire(sent, body, nil); err != nil {
		return nil, err
	}
	version := v1alpha1.SchemeGroupVersion
	resource := version.WithResource("sandboxclaims")
	audit.LogRequestObject(ctx, body, version, resource, "acquire", scheme.Codecs)
	body.Namespace = request.NamespaceValue(ctx)

	options := &metav1.CreateOptions{}
	options.SetGroupVersionKind(metav1.SchemeGroupVersion.WithKind("CreateOptions"))
	caller, _ := request.UserFrom(ctx)
	attributes := admission.NewAttributesRecord(body, nil, version.WithKind("SandboxAcquire"), body.Namespace,
		v1alpha1.AnyClaim, resource, "acquire", admission.Create, options, false, caller)
	admit := admission.WithAudit(b.Admission)
	interfaces := admission.NewObjectInterfacesFromScheme(scheme.Scheme)
	if err := admit.(admission.MutationInterface).Admit(ctx, attributes, interfaces); err != nil {
		return nil, err
	}
	validate := rest.AdmissionToValidateObjectFunc(admit, attributes, interfaces)
	return b.Acquire.Create(ctx, v1alpha1.AnyClaim, body, validate, options)
}
