// Package servingcert issues and renews the server's own serving certificate. The server does not use it if cert-manager or an administrator provides
// the certificate. The package manages
//   - one Secret for all replicas, in which open-policy-agent/cert-controller issues and renews the certificate
//   - the APIService's caBundle, which trusts a CA before any certificate of that CA is served (bundle.go)
//   - the files that the server reloads (files.go)
//
// No request fails while a CA is replaced: the caBundle also trusts the earlier CA, and each replica serves the old certificate until the aggregator
// has had time to learn of the new CA.
package servingcert

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/open-policy-agent/cert-controller/pkg/rotator"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	apiregistrationv1 "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

const (
	caName         = "sandbox-apiserver-ca"
	caOrganization = "omnia-sandboxes"

	caLifetime      = 10 * 365 * 24 * time.Hour
	servingLifetime = 90 * 24 * time.Hour
	// renewBefore is how long before its expiry a certificate or CA is renewed.
	renewBefore  = 30 * 24 * time.Hour
	renewCheck   = time.Hour
	firstTimeout = 2 * time.Minute
)

// Config configures a Rotator.
type Config struct {
	// Host is the cluster of the Secret and the APIService.
	Host *rest.Config
	// Namespace is the server's own.
	Namespace string
	// Secret is the name of the Secret with the CA, the certificate and its key. It must exist, and may be empty.
	Secret string
	// Service is the name of the server's Service. The certificate is for <service>.<namespace>.svc.
	Service string
	// APIService is the name of the APIService whose caBundle is updated.
	APIService string
	// Dir is the folder from which the server reads the certificate and its key.
	Dir   string
	Clock clock.Clock
}

// hint names the most likely reasons why a server has no certificate.
const hint = "check that the Secret of --serving-cert-secret exists, and that the server may update it"

// Rotator issues and renews the serving certificate.
type Rotator struct {
	manager ctrl.Manager
	ready   chan struct{} // closed when there is a certificate to serve
}

// New returns a Rotator that does nothing until Run is called.
func New(ctx context.Context, cfg Config) (*Rotator, error) {
	scheme, err := newScheme()
	if err != nil {
		return nil, err
	}
	named := func(name string) cache.ByObject {
		return cache.ByObject{Field: fields.OneTermEqualSelector("metadata.name", name)}
	}
	secrets := named(cfg.Secret)
	secrets.Namespaces = map[string]cache.Config{cfg.Namespace: {}}
	manager, err := ctrl.NewManager(cfg.Host, ctrl.Options{
		Scheme:     scheme,
		Logger:     klog.FromContext(ctx),
		Metrics:    metricsserver.Options{BindAddress: "0"}, // the API server serves the metrics
		Controller: config.Controller{SkipNameValidation: ptr.To(true)},
		Cache: cache.Options{ByObject: map[client.Object]cache.ByObject{
			&corev1.Secret{}:                secrets,
			&apiregistrationv1.APIService{}: named(cfg.APIService),
		}},
	})
	if err != nil {
		return nil, fmt.Errorf("building the manager of the serving certificate: %w", err)
	}
	if err := rotator.AddRotator(manager, newRotator(cfg)); err != nil {
		return nil, fmt.Errorf("adding the issuer of the serving certificate: %w", err)
	}
	r := &Rotator{manager: manager, ready: make(chan struct{})}
	return r, r.addReconciler(cfg)
}

// newRotator returns the issuer. It has no webhooks, so it does not change the caBundle; bundle.go says why it must not.
func newRotator(cfg Config) *rotator.CertRotator {
	host := cfg.Service + "." + cfg.Namespace + ".svc"
	return &rotator.CertRotator{
		SecretKey:              types.NamespacedName{Namespace: cfg.Namespace, Name: cfg.Secret},
		CertDir:                cfg.Dir,
		CAName:                 caName,
		CAOrganization:         caOrganization,
		DNSName:                host,
		ExtraDNSNames:          []string{host + ".cluster.local", "localhost"},
		ExtKeyUsages:           &[]x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		IsReady:                make(chan struct{}),
		CaCertDuration:         caLifetime,
		ServerCertDuration:     servingLifetime,
		LookaheadInterval:      renewBefore,
		RotationCheckFrequency: renewCheck,
	}
}

func newScheme() (*runtime.Scheme, error) {
	out := runtime.NewScheme()
	if err := errors.Join(scheme.AddToScheme(out), apiregistrationv1.AddToScheme(out)); err != nil {
		return nil, fmt.Errorf("building the scheme of the serving certificate: %w", err)
	}
	return out, nil
}

// Run issues and renews the certificate until ctx ends.
func (r *Rotator) Run(ctx context.Context) error {
	if err := r.manager.Start(ctx); err != nil {
		return fmt.Errorf("renewing the serving certificate: %w (%s)", err, hint)
	}
	return nil
}

// Wait waits until there is a certificate to serve.
func (r *Rotator) Wait(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, firstTimeout)
	defer cancel()
	select {
	case <-r.ready:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for a serving certificate: %w (%s)", ctx.Err(), hint)
	}
}
