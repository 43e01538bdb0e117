package apiserver

import (
	"fmt"
	"net"
	"net/http"
	"time"

	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/endpoints/openapi"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	generatedopenapi "github.com/altairalabs/omnia-sandboxes/generated/openapi"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	"github.com/altairalabs/omnia-sandboxes/internal/server/keystore"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/authn"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/handlerchain"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/options"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/policyparams"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/scheme"
)

// Config is the configuration of a server.
type Config struct {
	Generic    *genericapiserver.RecommendedConfig
	Clock      clock.WithTicker
	MaxWaiters int
	// EnrolmentClass is the ClusterSandboxClass of an enrolment that names none.
	EnrolmentClass string
	// ClassPodKeys are the keys of labels and annotations that a class may set.
	ClassPodKeys []string
	Workspaces   options.Workspaces
	Etcd         *txn.Client
	Host         kubernetes.Interface // for the subresource proxy and the pod endpoint
	Keys         *keystore.Store
	Sessions     setup.Sessions
	// IssuerHost is the name at which tools find the keys of session tokens.
	IssuerHost string
	// StoreSince is when the store was accepted in place of another; the zero time if it was not.
	StoreSince time.Time
	// MaxKeep limits a claim's keepUntil.
	MaxKeep       time.Duration
	PreviewDomain preview.Domain
	Snapshots     setup.Snapshots
	// Namespace is where the server and the snapshot store run.
	Namespace string

	credentials *authn.Credentials
	batches     *handlerchain.Batches
}

// Config turns the options into a configuration. An embedded etcd must already run, and its endpoint be set.
func (o *Options) Config(traces *traces) (*Config, error) {
	if err := o.Generic.SecureServing.MaybeDefaultWithSelfSignedCerts("localhost", nil, []net.IP{net.IPv4(127, 0, 0, 1)}); err != nil {
		return nil, fmt.Errorf("making a self-signed serving certificate: %w", err)
	}
	generic := genericapiserver.NewRecommendedConfig(scheme.Codecs)
	if err := o.ServerRun.ApplyTo(&generic.Config); err != nil {
		return nil, fmt.Errorf("applying the serving options: %w", err)
	}
	namer := openapi.NewDefinitionNamer(scheme.Scheme)
	generic.OpenAPIConfig = genericapiserver.DefaultOpenAPIConfig(generatedopenapi.GetOpenAPIDefinitions, namer)
	generic.OpenAPIV3Config = genericapiserver.DefaultOpenAPIV3Config(generatedopenapi.GetOpenAPIDefinitions, namer)
	generic.OpenAPIConfig.Info.Title = "Omnia Sandboxes"
	generic.OpenAPIV3Config.Info.Title = "Omnia Sandboxes"
	// kubectl sandbox version reads it there: the aggregator does not pass /version on.
	generic.OpenAPIConfig.Info.Version, generic.OpenAPIV3Config.Info.Version = version.Version, version.Version
	generic.LongRunningFunc = handlerchain.IsLongRunning
	recommended := *o.Generic
	recommended.Traces = nil // traces.applyTo replaces them
	recommended.ExtraAdmissionInitializers = o.admissionInitializers
	traces.applyTo(&generic.Config)
	if err := recommended.ApplyTo(generic); err != nil {
		return nil, fmt.Errorf("applying the server's options: %w", err)
	}
	generic.AdmissionControl = webhookAdvice{policyparams.WithPlainMessages(generic.AdmissionControl.(policyparams.Chain))}
	if err := ignoreWebhooks(generic.SharedInformerFactory, o.IgnoredWebhooks); err != nil {
		return nil, fmt.Errorf("applying --ignore-webhook: %w", err)
	}
	generic.SecureServing.Listener = handlerchain.NewHeaderMeter(handlerchain.LimitConnections(generic.SecureServing.Listener, handlerchain.MaxConnections))
	var err error
	if generic.Authorization.Authorizer, err = o.authorizer(); err != nil {
		return nil, err
	}
	host := rest.CopyConfig(generic.ClientConfig)
	host.QPS = -1 // one limit for all would let a namespace hold up the others. Its users limit each by themselves
	client, err := kubernetes.NewForConfig(host)
	if err != nil {
		return nil, fmt.Errorf("making a client of the host cluster: %w", err)
	}
	known := &authn.Credentials{
		Tokens:   callertoken.NewReviewer(client.AuthenticationV1().TokenReviews(), renewals.MaxReviewAge),
		Accounts: authn.FindAccounts(client.CoreV1()),
		Clock:    o.Clock,
	}
	generic.Authentication.Authenticator = handlerchain.FinishReviews(handlerchain.WithCallerToken(generic.Authentication.Authenticator, known))
	renewals := &handlerchain.Batches{Gateway: serviceaccount.MakeUsername(o.Namespace, handlerchain.GatewayAccount), Credentials: known}
	generic.BuildHandlerChainFunc = func(api http.Handler, c *genericapiserver.Config) http.Handler {
		return handlerchain.Build(api, c, renewals)
	}
	if generic.AuditBackend != nil {
		generic.AuditBackend = withoutSecrets{generic.AuditBackend}
	}
	return &Config{
		Generic: generic, Host: client, Clock: o.Clock, MaxWaiters: o.MaxWaiters, EnrolmentClass: o.Egress.EnrolmentClass, Workspaces: o.Workspaces,
		ClassPodKeys: o.Platform.ClassKeys, MaxKeep: o.MaxKeep, PreviewDomain: o.PreviewDomain, credentials: known,
		Snapshots: o.Snapshots.ForControllers(), Namespace: o.Namespace, batches: renewals,
	}, nil
}
