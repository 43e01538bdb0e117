package sandboxes

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
)

// labelOfEarlierVersions is on the objects of sandboxes of earlier versions of this server, which ran them in Deployments.
const labelOfEarlierVersions = v1alpha1.LabelClaimUID //nolint:staticcheck // it is deprecated because only those objects have it

// logDeployments logs whether sandboxes of an earlier version exist, when this replica becomes the leader. They may be in use, so a person must
// delete them.
func logDeployments(host setup.Cluster) manager.Runnable {
	return manager.RunnableFunc(func(ctx context.Context) error {
		pods := &metav1.PartialObjectMetadataList{}
		pods.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PodList"))
		log := klog.FromContext(ctx)
		if err := host.Live.List(ctx, pods, client.HasLabels{labelOfEarlierVersions}); err != nil {
			log.Error(err, "Listing the pods of an earlier version")
			return nil
		}
		if len(pods.Items) > 0 {
			log.Info("Sandboxes of an earlier version run in Deployments, which this version does not manage. Once nobody uses them, delete the "+
				"Deployments, wait until their pods have gone, and then delete the Services and NetworkPolicies", "selector", labelOfEarlierVersions,
				"pods", len(pods.Items), "first", klog.KObj(&pods.Items[0]))
		}
		return nil
	})
}
