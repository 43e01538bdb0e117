package snapshots

import (
	"context"

	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

var (
	fullestDesc = metrics.Desc("snapshot_namespace_max_usage_ratio",
		"The share of --snapshot-namespace-size that the snapshots of the fullest namespace take.")
	usageDesc = metrics.Desc("namespace_snapshot_usage_ratio",
		"The share of --snapshot-namespace-size that the namespace's snapshots take.", metrics.TenantLabel)

	gauges = setup.NewGauges(fullestDesc, usageDesc)
)

// collect measures how full each namespace is.
func (r *Reconciler) collect(set setup.SetGauge) {
	var all v1alpha1.SandboxSnapshotList
	err := r.Own.List(context.Background(), &all, client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency)
	if err != nil {
		klog.Background().Error(err, "Listing snapshots for the metrics")
		return
	}
	used := map[string]int64{}
	var fullest int64
	for _, snapshot := range setup.Pointers(all.Items) {
		if snapshotrules.IsEvictable(snapshot) { // a full cache is no cause for an alert
			continue
		}
		used[snapshot.Namespace] += snapshot.Status.Bytes
		fullest = max(fullest, used[snapshot.Namespace])
	}
	byLabel := map[string]int64{}
	for namespace, bytes := range used {
		label := metrics.ForTenant(namespace)
		byLabel[label] = max(byLabel[label], bytes)
	}
	for label, bytes := range byLabel {
		set(usageDesc, float64(bytes)/float64(r.Snapshots.NamespaceBytes), label)
	}
	set(fullestDesc, float64(fullest)/float64(r.Snapshots.NamespaceBytes))
}
