package policyparams

import (
	"context"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
)

// params provides the parameters of one kind. Its informer starts at the first read. Until that has synced, reads go to the host cluster, so a
// Role for a single namespace or object is enough, and takes effect at once.
type params struct {
	client   dynamic.NamespaceableResourceInterface
	resource schema.GroupResource
	account  string
	cached   informers.GenericInformer
	start    sync.Once
	stop     <-chan struct{}
}

func newParams(client dynamic.Interface, resource schema.GroupVersionResource, account string) *params {
	byNamespace := cache.Indexers{cache.NamespaceIndex: cache.MetaNamespaceIndexFunc}
	cached := dynamicinformer.NewFilteredDynamicInformer(client, resource, metav1.NamespaceAll, 0, byNamespace, nil)
	_ = cached.Informer().SetWatchErrorHandler(func(_ *cache.Reflector, err error) { // fails only once the informer runs
		klog.Background().V(2).Info("Parameters of admission policies are not cached", "resource", resource.GroupResource(), "err", err)
	})
	return &params{client: client.Resource(resource), resource: resource.GroupResource(), account: account, cached: cached}
}

// Informer claims to have synced, because the plugins would otherwise wait for it in every request.
func (p *params) Informer() cache.SharedIndexInformer { return alwaysSynced{p.cached.Informer()} }

type alwaysSynced struct{ cache.SharedIndexInformer }

func (alwaysSynced) HasSynced() bool { return true }

func (p *params) Lister() cache.GenericLister {
	p.start.Do(func() { go p.cached.Informer().Run(p.stop) })
	if p.cached.Informer().HasSynced() {
		return p.cached.Lister()
	}
	return liveLister{params: p}
}

// liveLister reads from the host cluster. It returns a placeholder for what it may not read.
type liveLister struct {
	*params
	namespace string
}

func (l liveLister) ByNamespace(namespace string) cache.GenericNamespaceLister {
	return liveLister{l.params, namespace}
}

func (l liveLister) Get(name string) (runtime.Object, error) {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	object, err := l.client.Namespace(l.namespace).Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsForbidden(err) {
		return placeholder(l.resource, l.namespace, l.account), nil
	}
	return object, err
}

func (l liveLister) List(selector labels.Selector) ([]runtime.Object, error) {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	list, err := l.client.Namespace(l.namespace).List(ctx, metav1.ListOptions{LabelSelector: selector.String()})
	if apierrors.IsForbidden(err) {
		return []runtime.Object{placeholder(l.resource, l.namespace, l.account)}, nil
	}
	if err != nil {
		return nil, err
	}
	return meta.ExtractList(list)
}
