// Package policyparams lets the admission policy plugins work with parameters that this server may not be allowed to read.
//
// The plugins were written for kube-apiserver, which may read everything. They start an informer for the parameter kind of every policy in the
// cluster, and the server's readiness waits for it. Here a parameter is read only once a policy matches a request, and readiness never depends
// on it. A parameter that is forbidden fails only the requests to which its policy applies (unreadable.go).
package policyparams

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/policy/mutating"
	"k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

// readTimeout bounds a direct read of a parameter, and the discovery of its kind.
const readTimeout = 5 * time.Second

// Initializer configures both policy plugins. It must run after the generic initializer.
type Initializer struct {
	shared  informers.SharedInformerFactory
	client  dynamic.Interface
	mapper  meta.RESTMapper
	account string
}

// NewInitializer returns an Initializer. account is the server's ServiceAccount as NAMESPACE:NAME, for the commands that a refusal suggests.
func NewInitializer(host *rest.Config, shared informers.SharedInformerFactory, account string) (*Initializer, error) {
	host = rest.CopyConfig(host)
	host.QPS = -1 // one limit for all requests would let one policy hold up every write
	client, err := dynamic.NewForConfig(host)
	if err != nil {
		return nil, fmt.Errorf("making a client for the parameters of admission policies: %w", err)
	}
	host.Timeout = readTimeout
	discovery, err := rest.HTTPClientFor(host)
	if err != nil {
		return nil, fmt.Errorf("making a client for the parameters of admission policies: %w", err)
	}
	// This mapper finds a new CRD at once. With the plugins' own, a policy would deny every request for up to 30 seconds.
	mapper, err := apiutil.NewDynamicRESTMapper(host, discovery)
	if err != nil {
		return nil, fmt.Errorf("making a REST mapper for the parameters of admission policies: %w", err)
	}
	return &Initializer{shared: shared, client: client, mapper: mapper, account: account}, nil
}

// policyPlugin is what both plugins have.
type policyPlugin interface {
	SetExternalKubeInformerFactory(informers.SharedInformerFactory)
	SetDynamicClient(dynamic.Interface)
	SetRESTMapper(meta.RESTMapper)
}

// Initialize implements admission.PluginInitializer.
func (i *Initializer) Initialize(plugin admission.Interface) {
	switch plugin := plugin.(type) {
	case *validating.Plugin:
		i.configure(plugin, i.shared.Admissionregistration().V1().ValidatingAdmissionPolicies().Informer())
	case *mutating.Plugin:
		i.configure(plugin, i.shared.Admissionregistration().V1().MutatingAdmissionPolicies().Informer())
	}
}

func (i *Initializer) configure(plugin policyPlugin, policies cache.SharedIndexInformer) {
	utilruntime.Must(policies.SetTransform(guardPolicy)) // no informer is started before the plugins are initialized
	plugin.SetExternalKubeInformerFactory(&factory{SharedInformerFactory: i.shared, initializer: i})
	plugin.SetDynamicClient(i.client)
	plugin.SetRESTMapper(i.mapper)
}

// factory is the shared informer factory, except for parameters. For each kind of them, a plugin calls ForResource and then Start, under one lock.
type factory struct {
	informers.SharedInformerFactory
	initializer *Initializer
	unstarted   *params
}

func (f *factory) ForResource(resource schema.GroupVersionResource) (informers.GenericInformer, error) {
	f.unstarted = newParams(f.initializer.client, resource, f.initializer.account)
	return f.unstarted, nil
}

func (f *factory) Start(stop <-chan struct{}) {
	if f.unstarted != nil {
		f.unstarted.stop = stop
		f.unstarted = nil
	}
}
