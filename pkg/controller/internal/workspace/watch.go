package workspace

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const (
	// workers is how many namespaces are reconciled at once.
	workers = 4
	// logTimeout bounds the wait for a kubelet.
	logTimeout = 10 * time.Second
	// byKind indexes the workspace pods, which are a few among the pods of all sandboxes.
	byKind = "kind"
)

// Add adds the controller to the manager.
func Add(ctx context.Context, to setup.Clusters) error {
	core, err := corev1client.NewForConfigAndClient(to.Manager.GetConfig(), to.Manager.GetHTTPClient())
	if err != nil {
		return fmt.Errorf("making a client of pods' logs: %w", err)
	}
	r := &Reconciler{Clusters: to, unconfirmed: expiring.NewExpiring(), log: func(ctx context.Context, pod *corev1.Pod) ([]byte, error) {
		return core.Pods(pod.Namespace).GetLogs(pod.Name, workspacepod.Log(pod)).Timeout(logTimeout).MaxRetries(0).DoRaw(ctx)
	}}
	host, own := to.Host.Cache, to.Own.Cache
	err = errors.Join(addIndex(ctx, to),
		setup.Fill(ctx, own, &v1alpha1.WorkspaceDirectory{}, &v1alpha1.ProjectVersion{}, &v1alpha1.SandboxProject{}))
	if err != nil {
		return err
	}
	err = builder.ControllerManagedBy(to.Manager).Named("workspace").WithOptions(to.Options(workers)).
		WatchesRawSource(watch(own, func(s *v1alpha1.Sandbox) bool {
			return isChecked(s) || s.Spec.Workspace != nil && s.DeletionTimestamp != nil
		})).
		WatchesRawSource(watch(own, func(record *v1alpha1.WorkspaceDirectory) bool { return lifecycle.OnlyFilesLeft(record) })).
		WatchesRawSource(watch(own, func(*v1alpha1.ProjectVersion) bool { return true })).
		WatchesRawSource(watch(own, func(*v1alpha1.SandboxProject) bool { return true })).
		WatchesRawSource(watch(host, func(pod *corev1.Pod) bool { return workspacepod.IsWorkspacePod(pod) })).
		WatchesRawSource(watch(host, func(volume *corev1.PersistentVolumeClaim) bool {
			return volume.Name == workspacerules.VolumeName(volume.Namespace)
		})).
		WatchesRawSource(source.Kind(host, &corev1.Pod{}, r.noteRemovedPods())).
		Complete(r)
	if err != nil {
		return fmt.Errorf("building the controller of workspaces: %w", err)
	}
	return to.Manager.Add(gauges.CountedBy(r.collect))
}

func addIndex(ctx context.Context, to setup.Clusters) error {
	return to.Host.Cache.IndexField(ctx, &corev1.Pod{}, byKind, func(pod client.Object) []string {
		if workspacepod.IsWorkspacePod(pod) {
			return []string{workspacepod.WorkspacePods}
		}
		return nil
	})
}

// watch queues the namespace of each object that matters, at each of its events.
func watch[T any, P interface {
	*T
	client.Object
}](in cache.Cache, matters func(P) bool) source.Source {
	return setup.Watch(in, P(new(T)), func(_ context.Context, object P) []reconcile.Request {
		if !matters(object) {
			return nil
		}
		return setup.Named("", object.GetNamespace())
	}, nil)
}
