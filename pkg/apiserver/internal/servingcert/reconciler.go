package servingcert

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	apiregistrationv1 "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

const (
	// caKey is the CA's key in the Secret, as cert-controller names it.
	caKey = "ca.crt"
	// overlap is how long the caBundle also trusts earlier CAs, from when this replica first saw the current CA at its beginning. After that, every
	// replica serves a certificate of the current CA. A replica that restarts counts anew.
	overlap = time.Hour
	// settle is how long the caBundle trusts a CA before one of its certificates replaces another CA's. Each kube-apiserver has to see the new caBundle
	// first, even if it has just lost its watch. Until then, the old certificate is as good.
	settle = time.Minute
	// recheck is how soon a Secret is read again that has no valid certificate yet, for instance because this node's clock is behind.
	recheck = time.Minute

	fieldOwner = "sandbox-apiserver"
)

// reconciler updates the caBundle from the Secret first, and then the files.
type reconciler struct {
	client     client.Client
	clock      clock.Clock
	secret     types.NamespacedName
	apiService string
	dir        Files
	onReady    func() // called when there is a certificate to serve

	// firstCA has been at the beginning of the caBundle since firstSince.
	firstCA    []byte
	firstSince time.Time
	// pending is the pair that is served after settle. The caBundle has trusted it since pendingSince.
	pending      pair
	pendingSince time.Time
}

var _ reconcile.Reconciler = &reconciler{}

func (r *Rotator) addReconciler(cfg Config) error {
	reconciler := &reconciler{
		client: r.manager.GetClient(), clock: cfg.Clock, apiService: cfg.APIService, dir: Files(cfg.Dir),
		secret:  types.NamespacedName{Namespace: cfg.Namespace, Name: cfg.Secret},
		onReady: sync.OnceFunc(func() { close(r.ready) }),
	}
	// Both objects queue the same request, because there is only one certificate.
	one := handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request {
		return []reconcile.Request{{NamespacedName: reconciler.secret}}
	})
	err := ctrl.NewControllerManagedBy(r.manager).Named("serving-certificate").
		Watches(&corev1.Secret{}, one).
		Watches(&apiregistrationv1.APIService{}, one).
		Complete(reconciler)
	if err != nil {
		return fmt.Errorf("adding the rotator of the serving certificate: %w", err)
	}
	return nil
}

// Reconcile makes the caBundle trust the Secret's CA, and then serves the Secret's certificate.
func (r *reconciler) Reconcile(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
	var secret corev1.Secret
	if err := r.client.Get(ctx, r.secret, &secret); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err) // the server continues to serve the old certificate
	}
	issued := pair{cert: secret.Data[corev1.TLSCertKey], key: secret.Data[corev1.TLSPrivateKeyKey]}
	ca := secret.Data[caKey]
	if !issued.usable() || !trusted(ca, issued.cert, r.clock.Now()) {
		klog.FromContext(ctx).V(2).Info("The Secret has no valid serving certificate yet", "secret", klog.KRef(r.secret.Namespace, r.secret.Name))
		return reconcile.Result{RequeueAfter: recheck}, nil
	}
	caBundle, untilAlone, err := r.trust(ctx, ca)
	if err != nil {
		return reconcile.Result{}, err
	}
	untilServed, err := r.serve(ctx, issued, ca, caBundle)
	return reconcile.Result{RequeueAfter: sooner(untilServed, untilAlone)}, err
}

// sooner returns the shorter of two waits. 0 means that there is nothing to wait for.
func sooner(a, b time.Duration) time.Duration {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// trust puts the CA at the beginning of the caBundle. It returns the caBundle, and how long it still trusts earlier CAs. Without an APIService, the
// caBundle that it returns is the CA.
func (r *reconciler) trust(ctx context.Context, ca []byte) (caBundle []byte, untilAlone time.Duration, err error) {
	var service apiregistrationv1.APIService
	if err := r.client.Get(ctx, types.NamespacedName{Name: r.apiService}, &service); err != nil {
		if apierrors.IsNotFound(err) {
			return ca, 0, nil
		}
		return nil, 0, fmt.Errorf("reading APIService %s: %w", r.apiService, err)
	}
	now, existing := r.clock.Now(), service.Spec.CABundle
	// The overlap begins now, however old the CA is: after a restore of the Secret, it may be older than the CA that it replaces.
	if !bytes.Equal(r.firstCA, ca) || !isFirst(existing, ca) {
		r.firstCA, r.firstSince = ca, now
	}
	untilAlone = r.firstSince.Add(overlap).Sub(now)
	caBundle, alone, err := bundle(existing, ca, untilAlone > 0, now)
	if err != nil {
		return nil, 0, err
	}
	if alone {
		untilAlone = 0
	}
	if bytes.Equal(caBundle, existing) && !service.Spec.InsecureSkipTLSVerify {
		return caBundle, untilAlone, nil
	}
	before := service.DeepCopy()
	service.Spec.CABundle, service.Spec.InsecureSkipTLSVerify = caBundle, false
	patch := client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
	if err := r.client.Patch(ctx, &service, patch, client.FieldOwner(fieldOwner)); err != nil {
		return nil, 0, fmt.Errorf("updating the caBundle of APIService %s: %w", r.apiService, err)
	}
	r.pending = pair{} // the kube-apiservers have yet to see this caBundle
	klog.FromContext(ctx).Info("Updated the APIService's caBundle", "apiService", r.apiService, "earlierCAs", !alone)
	return caBundle, untilAlone, nil
}

// serve writes the issued pair to the files, which the server reloads. If clients trust the served certificate, and it is of another CA, serve first
// waits for settle, and returns how much of it remains.
func (r *reconciler) serve(ctx context.Context, issued pair, ca, caBundle []byte) (time.Duration, error) {
	now := r.clock.Now()
	served, err := r.dir.read()
	if err != nil {
		return 0, err
	}
	if !served.equal(issued) {
		if served.usable() && trusted(caBundle, served.cert, now) && !trusted(ca, served.cert, now) {
			r.onReady()
			if !r.pending.equal(issued) {
				r.pending, r.pendingSince = issued, now
			}
			if remaining := r.pendingSince.Add(settle).Sub(now); remaining > 0 {
				return remaining, nil
			}
		}
		if err := r.dir.write(issued); err != nil {
			return 0, err
		}
		r.pending = pair{}
		klog.FromContext(ctx).Info("Replaced the serving certificate", "secret", klog.KRef(r.secret.Namespace, r.secret.Name))
	}
	observe(issued)
	r.onReady()
	return 0, nil
}
