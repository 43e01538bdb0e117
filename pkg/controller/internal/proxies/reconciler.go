// Package proxies creates, repairs and deletes the objects of each egress proxy: there is one for each set of Connections that Sandboxes of a namespace have.
// It does not tell a proxy what to allow: every replica's pod endpoint does that, so that a revocation needs no leader.
package proxies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/egressproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const (
	// linger is for how long a proxy stays after its last Sandbox, so that the next one need not wait for it.
	linger = 10 * time.Minute
	// resync is the delay of a requeue for the server's keys and address, whose changes no event reports.
	resync = 30 * time.Second
)

// Reconciler reconciles egress proxies.
type Reconciler struct {
	setup.Clusters
	// For each proxy: why its objects could not be written, since when it has no Sandbox, and since when its address is taken. A new leader finds out again.
	failures, unusedSince, takenSince sync.Map
}

var _ reconcile.Reconciler = &Reconciler{}

// Reconcile reconciles one proxy.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	key := request.NamespacedName
	var users v1alpha1.SandboxList
	if err := r.Own.List(ctx, &users, client.InNamespace(key.Namespace), client.MatchingFields{setup.ByProxy: key.Name}, client.UnsafeDisableDeepCopy); err != nil {
		return reconcile.Result{}, fmt.Errorf("listing the Sandboxes of egress proxy %s: %w", key, err)
	}
	live := slices.DeleteFunc(setup.Pointers(users.Items), func(s *v1alpha1.Sandbox) bool { return s.DeletionTimestamp != nil || s.AtRest() })
	if len(live) == 0 {
		r.failures.Delete(key)
		r.takenSince.Delete(key)
		return r.retire(ctx, key)
	}
	r.unusedSince.Delete(key)
	switch err := r.ensure(ctx, live); {
	case apierrors.IsConflict(err):
		return reconcile.Result{RequeueAfter: setup.Soon}, nil
	case err != nil:
		if before, _ := r.failures.Swap(key, err.Error()); before != err.Error() {
			klog.FromContext(ctx).Error(err, "Writing the objects of an egress proxy", "proxy", key)
		}
		return reconcile.Result{RequeueAfter: setup.Recheck}, nil
	}
	r.failures.Delete(key)
	return reconcile.Result{RequeueAfter: resync}, nil
}

// Address gives the address of a Sandbox's proxy; empty if it has none yet.
func (r *Reconciler) Address(ctx context.Context, s *v1alpha1.Sandbox) (string, error) {
	service := &corev1.Service{}
	if err := r.Host.Get(ctx, keyOf(s), service); err != nil || hostobjects.ProxyOf(service) != s.ProxyName() {
		return "", client.IgnoreNotFound(err)
	}
	return service.Spec.ClusterIP, nil
}

// Await gives the address of a Sandbox's proxy if it has an available replica, and otherwise what it waits for.
func (r *Reconciler) Await(ctx context.Context, s *v1alpha1.Sandbox) (string, lifecycle.Obstacle, error) {
	deployment := &appsv1.Deployment{}
	address, err := r.Address(ctx, s)
	if err = errors.Join(err, client.IgnoreNotFound(r.Host.Get(ctx, keyOf(s), deployment))); err != nil {
		return "", lifecycle.Obstacle{}, fmt.Errorf("reading egress proxy %s: %w", keyOf(s), err)
	}
	if address != "" && deployment.Status.AvailableReplicas > 0 && deployment.DeletionTimestamp == nil {
		return address, lifecycle.Obstacle{}, nil
	}
	seen := lifecycle.ProxyObserved{Name: s.ProxyName()}
	for _, c := range deployment.Status.Conditions {
		if c.Type == appsv1.DeploymentReplicaFailure || c.Reason == "ReplicaSetCreateError" {
			seen.Refusal = c.Message
		}
	}
	if failure, failed := r.failures.Load(keyOf(s)); failed {
		seen.Refusal = failure.(string)
	}
	pods, err := podsOf(ctx, r.Host, keyOf(s))
	if len(pods) > 0 {
		seen.Pod = podstate.Observe(slices.MinFunc(pods, func(a, b *corev1.Pod) int { return cmp.Compare(a.Name, b.Name) }))
	}
	return "", seen.Obstacle(), err
}

// Replicas returns the host:port of each replica of a Sandbox's proxy that accepts new connections.
func (r *Reconciler) Replicas(ctx context.Context, s *v1alpha1.Sandbox) ([]string, error) {
	pods, err := podsOf(ctx, r.Host, keyOf(s))
	var addresses []string
	for _, pod := range pods {
		if hostobjects.PodReady(pod) && pod.DeletionTimestamp == nil && len(pod.Status.PodIPs) > 0 {
			addresses = append(addresses, net.JoinHostPort(pod.Status.PodIPs[0].IP, strconv.Itoa(rules.ProxyPort)))
		}
	}
	return addresses, err
}

func keyOf(s *v1alpha1.Sandbox) client.ObjectKey {
	return client.ObjectKey{Namespace: s.Namespace, Name: s.ProxyName()}
}

func podsOf(ctx context.Context, from client.Reader, key client.ObjectKey) ([]*corev1.Pod, error) {
	var pods corev1.PodList
	ofProxy := client.MatchingLabels{v1alpha1.LabelSandboxUID: key.Name}
	if err := from.List(ctx, &pods, client.InNamespace(key.Namespace), ofProxy, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing the pods of egress proxy %s: %w", key, err)
	}
	return setup.Pointers(pods.Items), nil
}

// retire deletes a proxy without Sandboxes when it has lingered, or at once if no Sandbox can ever have it again.
func (r *Reconciler) retire(ctx context.Context, key client.ObjectKey) (reconcile.Result, error) {
	since, _ := r.unusedSince.LoadOrStore(key, r.Clock.Now())
	useful, err := r.mayBeUsedAgain(ctx, key)
	if err != nil {
		return reconcile.Result{}, err
	}
	if left := linger - r.Clock.Since(since.(time.Time)); useful && left > 0 {
		return reconcile.Result{RequeueAfter: left}, nil
	}
	objects, err := r.objectsOf(ctx, key)
	if err != nil {
		return reconcile.Result{}, fmt.Errorf("reading the objects of egress proxy %s: %w", key, err)
	}
	// Its pods need their policy no longer: without Sandboxes, their rules allow nothing.
	for _, object := range objects {
		if err := r.delete(ctx, key, object); err != nil {
			return reconcile.Result{}, fmt.Errorf("deleting the %T of egress proxy %s: %w", object, key, err)
		}
	}
	r.unusedSince.Delete(key)
	return reconcile.Result{}, nil
}

// objectsOf returns the objects with a proxy's name, and then the Services of its hosts.
func (r *Reconciler) objectsOf(ctx context.Context, key client.ObjectKey) ([]client.Object, error) {
	var objects []client.Object
	for _, object := range kinds() {
		if err := r.Host.Get(ctx, key, object); err == nil {
			objects = append(objects, object)
		} else if !apierrors.IsNotFound(err) {
			return nil, err
		}
	}
	var services corev1.ServiceList
	ofProxy := client.MatchingLabels{v1alpha1.LabelSandboxUID: key.Name}
	err := r.Host.List(ctx, &services, client.InNamespace(key.Namespace), ofProxy)
	for _, service := range setup.Pointers(services.Items) {
		if service.Name != key.Name {
			objects = append(objects, service)
		}
	}
	return objects, err
}

func (r *Reconciler) delete(ctx context.Context, key client.ObjectKey, object client.Object) error {
	if hostobjects.ProxyOf(object) != key.Name || object.GetDeletionTimestamp() != nil {
		return nil
	}
	if err := r.Confirm(ctx); err != nil {
		return err
	}
	return client.IgnoreNotFound(r.Host.Delete(ctx, object, client.Preconditions{UID: ptr.To(object.GetUID())}))
}

// mayBeUsedAgain says whether a proxy has its Deployment, and all its Connections still exist.
func (r *Reconciler) mayBeUsedAgain(ctx context.Context, key client.ObjectKey) (bool, error) {
	deployment := &appsv1.Deployment{}
	if err := r.Host.Get(ctx, key, deployment); err != nil {
		return false, client.IgnoreNotFound(err)
	}
	var all v1alpha1.ConnectionList
	if err := r.Own.List(ctx, &all, client.InNamespace(key.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return false, fmt.Errorf("listing the Connections of namespace %s: %w", key.Namespace, err)
	}
	missing := sets.New(strings.Fields(deployment.Annotations[egressproxy.AnnotationConnections])...)
	for i := range all.Items {
		missing.Delete(string(all.Items[i].UID))
	}
	return missing.Len() == 0, nil
}
