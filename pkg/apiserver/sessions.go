package apiserver

import (
	"cmp"
	"fmt"

	"k8s.io/apiserver/pkg/registry/rest"
	genericapiserver "k8s.io/apiserver/pkg/server"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/attest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/usage"
	"github.com/altairalabs/omnia-sandboxes/internal/server/broker"
	"github.com/altairalabs/omnia-sandboxes/internal/server/keystore"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/sharing"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/scheme"
	"github.com/altairalabs/omnia-sandboxes/registry/agentsession"
	"github.com/altairalabs/omnia-sandboxes/registry/governance"
)

// issuerHost is the name at which tools find the keys of this server's tokens.
func (o *Options) issuerHost() string { return o.ServiceName + "." + o.Namespace + ".svc" }

// sessions builds the broker, and the clients of the other services.
func (o *Options) sessions(store *keystore.Store) setup.Sessions {
	s := &o.Sessions
	out := setup.Sessions{DefaultTTL: s.DefaultTTL, TokenTTL: s.TokenTTL, AttestPodURL: cmp.Or(s.AttestPodURL, s.AttestURL), Broker: &broker.Builtin{
		Issuer: fmt.Sprintf("https://%s:%d", o.issuerHost(), hostobjects.PodEndpointPort), Audience: s.Audience, TrustDomain: s.TrustDomain, Keys: store.Signers, Clock: o.Clock,
	}}
	if s.BrokerURL != "" {
		out.Broker = broker.NewRemote(s.BrokerURL, s.BrokerTokenFile)
	}
	if s.AttestURL != "" {
		out.Attest = attest.New(s.AttestURL, s.BrokerTokenFile)
	}
	if s.UsageURL != "" {
		out.Usage = usage.New(s.UsageURL, s.UsageTokenFile)
	}
	return out
}

// sessionResources builds the registries of AgentSessions and of what governs them.
func (s *Server) sessionResources(c *Config, completed genericapiserver.CompletedConfig) (_ map[string]rest.Storage, err error) {
	rights := completed.Authorization.Authorizer
	if s.governance, err = governance.NewStorage(scheme.Scheme, completed.RESTOptionsGetter, rights); err != nil {
		return nil, err
	}
	sessions, err := agentsession.NewREST(agentsession.Config{
		Scheme: scheme.Scheme, RESTOptions: sharing.Options(completed.RESTOptionsGetter), Etcd: c.Etcd,
		Governance: s.governance, Authorizer: rights, Clock: c.Clock, DefaultTTL: c.Sessions.DefaultTTL,
	})
	if err != nil {
		return nil, err
	}
	return map[string]rest.Storage{
		"agentsessions":          sessions,
		"agentsessions/status":   sessions.Status,
		"agentsessions/activity": sessions.Activity,
		"agentsessions/result":   sessions.Result,
		"agents":                 s.governance.Agents,
		"trusttiers":             s.governance.Tiers,
		"sovereigntypolicies":    s.governance.Policies,
		"agentrevocations":       s.governance.Revocations,
	}, nil
}
