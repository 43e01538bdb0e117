// Package kubelet is a stand-in for the scheduler, the kubelet and the container runtime. It runs each container of a
// pod as a process in Linux namespaces of its own, as the pod's user, on a read-only view of the machine's programs.
//
// It supports emptyDir and PersistentVolumeClaim volumes, init containers, restarts, termination messages and user
// namespaces. It serves no logs, and enforces no resource limit, seccomp profile or NetworkPolicy. It changes network
// interfaces and mounts, so it must run as root, in network and mount namespaces that are not the machine's.
package kubelet

import (
	"context"
	"io"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
)

// Image is what a container has in addition to the machine's programs.
type Image struct {
	// Files maps a path in the container to a file or folder of the machine.
	Files map[string]string
	// Path is the variable PATH.
	Path       string
	Entrypoint []string
	// WorkingDir is created only in a pod with a user namespace.
	WorkingDir string
	// Env has further variables, each as NAME=VALUE.
	Env []string
}

// Kubelet runs all pods of a cluster.
type Kubelet struct {
	Client kubernetes.Interface
	// Dir holds the volumes, and the root folders of containers.
	Dir    string
	Images map[string]Image
	// Log receives the output of all containers.
	Log io.Writer

	networks atomic.Int32
}

// Run runs pods until ctx ends.
func (k *Kubelet) Run(ctx context.Context) {
	stop := map[types.UID]context.CancelFunc{} // the informer calls one handler at a time
	observe := func(obj any) {
		pod := obj.(*corev1.Pod)
		if stop[pod.UID] == nil && len(pod.Spec.SchedulingGates) == 0 {
			running, cancel := context.WithCancel(ctx)
			stop[pod.UID] = cancel
			go k.runUntilDeleted(ctx, running, pod.DeepCopy())
		}
		if pod.DeletionTimestamp != nil {
			stop[pod.UID]()
		}
	}
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(k.Client.CoreV1().RESTClient(), "pods", "", fields.Everything()),
		ObjectType:    &corev1.Pod{},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    observe,
			UpdateFunc: func(_, obj any) { observe(obj) },
			DeleteFunc: func(obj any) {
				if pod, ok := obj.(*corev1.Pod); ok && stop[pod.UID] != nil {
					stop[pod.UID]()
					delete(stop, pod.UID)
				}
			},
		},
	})
	informer.RunWithContext(ctx)
}

// runUntilDeleted runs a pod until running ends, and then completes its deletion.
func (k *Kubelet) runUntilDeleted(ctx, running context.Context, pod *corev1.Pod) {
	w := newWorker(k, pod)
	if err := w.run(running); err != nil && running.Err() == nil {
		klog.ErrorS(err, "Running a pod", "pod", klog.KObj(pod))
		pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "KubeletError", Message: err.Error()}
		_ = w.report(running) // the error is in the log
	}
	<-running.Done()
	w.cleanUp()
	options := metav1.NewDeleteOptions(0)
	options.Preconditions = metav1.NewUIDPreconditions(string(pod.UID))
	_ = k.Client.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name, *options) // it may have been deleted by force
}
