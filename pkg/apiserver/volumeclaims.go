package apiserver

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	corev1informers "k8s.io/client-go/informers/core/v1"
	"k8s.io/client-go/kubernetes"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	corev1listers "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/cachetrim"
)

// volumeClaimFinder caches the PersistentVolumeClaims that sandboxes may mount, so that an acquire which a pool serves
// does not wait for the host cluster.
func volumeClaimFinder(factory informers.SharedInformerFactory, host corev1client.CoreV1Interface,
) func(context.Context, string, string, bool) (*corev1.PersistentVolumeClaim, error) {
	labelled := func(options *metav1.ListOptions) { options.LabelSelector = v1alpha1.LabelMount }
	informer := factory.InformerFor(&corev1.PersistentVolumeClaim{},
		func(client kubernetes.Interface, resync time.Duration) cache.SharedIndexInformer {
			return corev1informers.NewFilteredPersistentVolumeClaimInformer(client, metav1.NamespaceAll, resync, nil, labelled)
		})
	_ = informer.SetTransform(cachetrim.Trim) // it fails only once the informer has started
	cached := corev1listers.NewPersistentVolumeClaimLister(informer.GetIndexer())
	return func(ctx context.Context, namespace, name string, live bool) (*corev1.PersistentVolumeClaim, error) {
		if live {
			return host.PersistentVolumeClaims(namespace).Get(ctx, name, metav1.GetOptions{})
		}
		return cached.PersistentVolumeClaims(namespace).Get(name)
	}
}
