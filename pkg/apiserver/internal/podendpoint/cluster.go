package podendpoint

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	coreinformers "k8s.io/client-go/informers/core/v1"
	discoveryinformers "k8s.io/client-go/informers/discovery/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const byRange = "range"

// cluster follows the public addresses of the nodes, their pods and the Kubernetes API server.
type cluster []cache.SharedIndexInformer

// owner is what the caches keep of an object.
type owner struct {
	metav1.ObjectMeta
	ranges []string
}

// newCluster calls changed whenever the public addresses may have changed.
func newCluster(host kubernetes.Interface, changed func()) cluster {
	rangesOf := func(object any) []string {
		if deleted, is := object.(cache.DeletedFinalStateUnknown); is {
			object = deleted.Obj
		}
		if found, is := object.(*owner); is {
			return found.ranges
		}
		return nil
	}
	compare := func(before, after any) {
		if !slices.Equal(rangesOf(before), rangesOf(after)) {
			changed()
		}
	}
	onlyAPIServer := func(options *metav1.ListOptions) { options.FieldSelector = "metadata.name=kubernetes" }
	informers := cluster{
		coreinformers.NewNodeInformer(host, 0, cache.Indexers{}),
		coreinformers.NewFilteredServiceInformer(host, metav1.NamespaceDefault, 0, cache.Indexers{}, onlyAPIServer),
		discoveryinformers.NewFilteredEndpointSliceInformer(host, metav1.NamespaceDefault, 0, cache.Indexers{}, onlyAPIServer),
	}
	index := cache.Indexers{byRange: func(object any) ([]string, error) { return rangesOf(object), nil }}
	for _, informer := range informers {
		_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
			AddFunc:    func(object any) { compare(nil, object) },
			UpdateFunc: compare,
			DeleteFunc: func(object any) { compare(object, nil) },
		})
		// These fail only after the start.
		utilruntime.Must(errors.Join(err, informer.SetTransform(toOwner), informer.AddIndexers(index)))
	}
	return informers
}

func toOwner(object any) (any, error) {
	var texts []string
	switch object := object.(type) {
	case *corev1.Node:
		texts = slices.Clone(object.Spec.PodCIDRs)
		for _, address := range object.Status.Addresses {
			texts = append(texts, address.Address)
		}
	case *corev1.Service:
		texts = object.Spec.ClusterIPs
	case *discoveryv1.EndpointSlice:
		for _, endpoint := range object.Endpoints {
			texts = append(texts, endpoint.Addresses...)
		}
	default:
		return object, nil
	}
	meta := object.(metav1.Object)
	out := &owner{ObjectMeta: metav1.ObjectMeta{Name: meta.GetName(), ResourceVersion: meta.GetResourceVersion()}}
	for _, text := range texts {
		prefix, _ := netip.ParsePrefix(text) // a node also lists its names, which are not valid as either
		if address, err := netip.ParseAddr(text); err == nil {
			prefix = netip.PrefixFrom(address, address.BitLen())
		}
		if prefix.IsValid() && rules.IsPublic(prefix.Addr()) {
			out.ranges = append(out.ranges, prefix.String())
		}
	}
	return out, nil
}

// start follows the objects until ctx ends. It returns true once it has all of them.
func (c cluster) start(ctx context.Context) bool {
	var synced []cache.InformerSynced
	for _, informer := range c {
		go informer.RunWithContext(ctx)
		synced = append(synced, informer.HasSynced)
	}
	return cache.WaitForCacheSync(ctx.Done(), synced...)
}

// ranges returns the addresses in the same order on every replica.
func (c cluster) ranges() []netip.Prefix {
	texts := sets.New[string]()
	for _, informer := range c {
		texts.Insert(informer.GetIndexer().ListIndexFuncValues(byRange)...)
	}
	var out []netip.Prefix
	for _, text := range sets.List(texts) {
		out = append(out, netip.MustParsePrefix(text))
	}
	return out
}
