package sandboxes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// A Sandbox is deleted with its claim. Its finalizer keeps it until its objects are deleted. The NetworkPolicy is
// deleted last, so that the pod's processes stay isolated until they have ended.

// claimEnded deletes or frees the Sandbox if its claim or its session no longer needs it, and then returns true.
func (r *Reconciler) claimEnded(ctx context.Context, w *work) (bool, error) {
	s := w.sandbox
	if s.Spec.ClaimRef == nil {
		return false, nil
	}
	owner, err := claimOf(ctx, r.Own, s)
	if s.Annotations[v1alpha1.AnnotationKeep] != "" && s.Spec.Agent == nil {
		if claim, exists := owner.(*v1alpha1.SandboxClaim); exists {
			w.noteClaim(claim)
		}
		return false, err
	}
	if err == nil && owner == nil { // the cache may lag behind
		owner, err = claimOf(ctx, r.Own.Live, s)
		if err == nil && owner == nil {
			err = r.Confirm(ctx)
		}
	}
	if err != nil {
		return false, fmt.Errorf("looking for the claim of Sandbox %s/%s: %w", s.Namespace, s.Name, err)
	}
	if w.isNeededBy(owner) {
		return false, nil
	}
	if s.Reusable() {
		return true, r.recycle(ctx, w, owner)
	}
	if s.Spec.Agent != nil { // somebody may have removed its session's finalizer
		if err := r.DeleteSecrets(ctx, s.Namespace, hostobjects.TokenSecretName(s.Name), hostobjects.InputSecretName(s.Name)); err != nil {
			return false, err
		}
	}
	err = r.Own.Delete(ctx, s, client.Preconditions{UID: ptr.To(s.UID)})
	if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
		return false, fmt.Errorf("deleting Sandbox %s/%s, whose claim has ended: %w", s.Namespace, s.Name, err)
	}
	return true, nil
}

// isNeededBy says whether a claim or a session needs the Sandbox, and notes since when it has it.
func (w *work) isNeededBy(owner client.Object) bool {
	s := w.sandbox
	switch owner := owner.(type) {
	case *v1alpha1.SandboxClaim:
		w.boundAt = ptr.Deref(owner.Status.BoundAt, metav1.MicroTime{}).Time
		w.noteClaim(owner)
		if (s.Spec.PoolName != "" || s.Reusable() || lifecycle.Admitted(owner)) && owner.Status.SandboxName != s.Name {
			w.requeueAfter = setup.Recheck // if the claim ends before it names this Sandbox, no event leads here
		}
		return needsSandbox(owner) || s.Status.Exit != nil && owner.DeletionTimestamp == nil // the pod of an enrolment stays for its log
	case *v1alpha1.AgentSession: // its controller deletes the one that it names. Another comes from a late write of an earlier leader
		w.boundAt = ptr.Deref(owner.Status.StartedAt, metav1.MicroTime{}).Time
		if owner.Status.SandboxName == "" {
			w.requeueAfter = setup.Recheck
		}
		return cmp.Or(owner.Status.SandboxName, s.Name) == s.Name
	}
	return false
}

// claimOf reads the claim or the session that a Sandbox is bound to. It returns nil if that no longer exists, even if there is another of its name.
func claimOf(ctx context.Context, by client.Reader, s *v1alpha1.Sandbox) (client.Object, error) {
	var owner client.Object = &v1alpha1.AgentSession{}
	options := []client.GetOption{client.UnsafeDisableDeepCopy}
	if s.Spec.ClaimRef.Kind != v1alpha1.AgentSessionKind {
		// A new Sandbox would wait for the write that makes its claim Pending. An earlier state does no harm, because a claim's end is final.
		owner, options = &v1alpha1.SandboxClaim{}, append(options, client.DisableReadYourWritesConsistency)
	}
	err := by.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: s.Spec.ClaimRef.Name}, owner, options...)
	if err != nil || !s.IsFor(owner) {
		return nil, client.IgnoreNotFound(err)
	}
	return owner, nil
}

// needsSandbox says whether a claim still needs its Sandbox. A claim that is deleted with propagationPolicy Orphan does, until its controller
// has marked the Sandbox to stay.
func needsSandbox(claim *v1alpha1.SandboxClaim) bool {
	return !lifecycle.Terminal(claim.Status.Phase) && (claim.DeletionTimestamp == nil || controllerutil.ContainsFinalizer(claim, v1alpha1.FinalizerOrphan))
}

// remove deletes the objects of a Sandbox that is being deleted. It removes the Sandbox's finalizer when they no longer exist.
func (r *Reconciler) remove(ctx context.Context, s *v1alpha1.Sandbox) (reconcile.Result, error) {
	if !controllerutil.ContainsFinalizer(s, v1alpha1.FinalizerHost) {
		return reconcile.Result{}, nil
	}
	gone, err := r.removeObjects(ctx, client.ObjectKeyFromObject(s), "")
	if err != nil || !gone {
		return reconcile.Result{}, err // the events of the pods queue the Sandbox again
	}
	// The cache lacks a pod that has lost its label.
	pod := &corev1.Pod{}
	if err := r.Host.Live.Get(ctx, podKey(s), pod); client.IgnoreNotFound(err) != nil {
		return reconcile.Result{}, fmt.Errorf("looking for the last pod of Sandbox %s/%s: %w", s.Namespace, s.Name, err)
	} else if err == nil && hostobjects.OwnerOf(s, pod) == hostobjects.Own {
		return reconcile.Result{RequeueAfter: setup.Soon}, r.deleteObject(ctx, pod)
	}
	if err := r.removePolicy(ctx, client.ObjectKeyFromObject(s)); err != nil {
		return reconcile.Result{}, err
	}
	r.replacements.DeleteEntry(string(s.UID))
	before := s.DeepCopy()
	controllerutil.RemoveFinalizer(s, v1alpha1.FinalizerHost)
	err = r.Own.Patch(ctx, s, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	if apierrors.IsConflict(err) {
		return reconcile.Result{RequeueAfter: setup.Soon}, nil
	}
	if client.IgnoreNotFound(err) != nil {
		return reconcile.Result{}, fmt.Errorf("removing the finalizer of Sandbox %s/%s: %w", s.Namespace, s.Name, err)
	}
	return reconcile.Result{}, nil
}

// removeObjects deletes the Service, the EndpointSlices and the pods of all Sandboxes that have or had this name, except those of the Sandbox with
// the UID except. It says whether none of the pods exists any more.
func (r *Reconciler) removeObjects(ctx context.Context, key types.NamespacedName, except types.UID) (bool, error) {
	objects, err := r.objectsOf(ctx, key)
	if err != nil {
		return false, err
	}
	gone := true
	var all errgroup.Group
	for _, object := range objects {
		if hostobjects.SandboxUID(object) == except {
			continue
		}
		if _, isPod := object.(*corev1.Pod); isPod {
			gone = false
		}
		if object.GetDeletionTimestamp() == nil {
			all.Go(func() error { return r.deleteObject(ctx, object) })
		}
	}
	return gone, all.Wait()
}

// objectsOf returns the objects, except the NetworkPolicy, of all Sandboxes that have or had this name. They belong to the cache and must not
// be changed.
func (r *Reconciler) objectsOf(ctx context.Context, key types.NamespacedName) ([]client.Object, error) {
	var out []client.Object
	service := &corev1.Service{}
	err := r.Host.Get(ctx, key, service)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("reading the Service of Sandbox %s: %w", key, err)
	}
	if err == nil && hostobjects.SandboxName(service) == key.Name {
		out = append(out, service)
	}
	var pods corev1.PodList
	var endpoints discoveryv1.EndpointSliceList
	err = errors.Join(r.listOf(ctx, key, &pods), r.listOf(ctx, key, &endpoints))
	for i := range pods.Items {
		out = append(out, &pods.Items[i])
	}
	for i := range endpoints.Items {
		out = append(out, &endpoints.Items[i])
	}
	return out, err
}

// listOf lists the pods or the EndpointSlices of all Sandboxes that have or had this name. They belong to the cache and must not be changed.
func (r *Reconciler) listOf(ctx context.Context, key types.NamespacedName, into client.ObjectList) error {
	if err := r.Host.List(ctx, into, client.InNamespace(key.Namespace), client.MatchingFields{bySandbox: bucket(key.Name)}, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("listing the pods and EndpointSlices of Sandbox %s: %w", key, err)
	}
	switch list := into.(type) {
	case *corev1.PodList:
		list.Items = slices.DeleteFunc(list.Items, func(o corev1.Pod) bool { return hostobjects.SandboxName(&o) != key.Name })
	case *discoveryv1.EndpointSliceList:
		list.Items = slices.DeleteFunc(list.Items, func(o discoveryv1.EndpointSlice) bool { return hostobjects.SandboxName(&o) != key.Name })
	}
	return nil
}

// deleteSlices deletes the Sandbox's EndpointSlices, so that its Service has no endpoints.
func (r *Reconciler) deleteSlices(ctx context.Context, s *v1alpha1.Sandbox) error {
	var found discoveryv1.EndpointSliceList
	errs := []error{r.listOf(ctx, client.ObjectKeyFromObject(s), &found)}
	for i := range found.Items {
		errs = append(errs, r.deleteObject(ctx, &found.Items[i]))
	}
	return errors.Join(errs...)
}

func (r *Reconciler) removePolicy(ctx context.Context, key types.NamespacedName) error {
	policy := &networkingv1.NetworkPolicy{}
	err := r.Host.Get(ctx, key, policy)
	if err != nil {
		return client.IgnoreNotFound(err)
	}
	if hostobjects.SandboxName(policy) != key.Name || policy.DeletionTimestamp != nil {
		return nil
	}
	return r.deleteObject(ctx, policy)
}

// removeLeftovers deletes the objects of a Sandbox that no longer exists because somebody removed its finalizer, or because the store has lost it.
func (r *Reconciler) removeLeftovers(ctx context.Context, key types.NamespacedName) error {
	objects, err := r.objectsOf(ctx, key)
	if err != nil {
		return err
	}
	policy := &networkingv1.NetworkPolicy{}
	if err := r.Host.Get(ctx, key, policy); client.IgnoreNotFound(err) != nil {
		return err
	}
	if len(objects) == 0 && hostobjects.SandboxName(policy) != key.Name {
		return nil
	}
	err = r.Own.Live.Get(ctx, key, &v1alpha1.Sandbox{})
	if err == nil {
		return nil // the cache lags behind, and will queue the Sandbox
	}
	if apierrors.IsNotFound(err) {
		err = r.Confirm(ctx)
	}
	if err != nil {
		return fmt.Errorf("confirming that Sandbox %s no longer exists: %w", key, err)
	}
	klog.FromContext(ctx).Info("Deleting the objects of a Sandbox that does not exist", "sandbox", klog.KRef(key.Namespace, key.Name))
	if gone, err := r.removeObjects(ctx, key, ""); err != nil || !gone {
		return err
	}
	return r.removePolicy(ctx, key)
}

// deleteObject deletes exactly the object that was read, and not another of its name.
func (r *Reconciler) deleteObject(ctx context.Context, object client.Object, options ...client.DeleteOption) error {
	object = object.DeepCopyObject().(client.Object) // it may belong to the cache
	options = append(options, client.Preconditions{UID: ptr.To(object.GetUID())}, client.PropagationPolicy(metav1.DeletePropagationBackground))
	if object.GetLabels()[v1alpha1.LabelSandboxUID] == "" { // the cache lacks it, so the next read would wait forever for the event of its deletion
		options = append(options, client.DisableReadYourWritesConsistency)
	}
	err := r.Host.Delete(ctx, object, options...)
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err) { // conflict: another object has its name by now
		return nil
	}
	return fmt.Errorf("deleting %T %s/%s: %w", object, object.GetNamespace(), object.GetName(), err)
}
