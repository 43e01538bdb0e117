package install

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/certs"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// secretTimeout is for the kubelet to bring a changed Secret into a pod, which takes it up to its sync period and a half.
const secretTimeout = 3 * time.Minute

// What cert-manager leads to is played here: a TLS Secret that is mounted, and the caBundle of its CA.
func TestCertManagersFiles_RenewedWhileAcquiresRun_NoneFails(t *testing.T) {
	c := framework.Get(t)
	ca, err := certs.NewCA("sandbox-apiserver-ca")
	require.NoError(t, err)
	secret := tlsSecret(t, ca)
	w := actor.Install(t, "test/suites/install/testdata/certfiles", func(ctx context.Context) error {
		// The APIService is there before the overlay's, with the caBundle that the overlay leaves alone.
		return errors.Join(c.Apply(ctx, "manifests/base/prerequisites"), c.Client.Create(ctx, secret), c.CreateAPIService(ctx, ca.Cert))
	})
	w.Acquire("s")
	servers := w.Servers()
	require.Len(t, servers, 1)
	address := net.JoinHostPort(servers[0].Status.PodIP, "8443")
	before, err := framework.ServedCertificate(t.Context(), address, rest.TLSClientConfig{Insecure: true})
	require.NoError(t, err)

	const perSecond = 20
	stop := framework.Steadily(t, perSecond, func(ctx context.Context, _ int) error {
		_, err := w.Claims.Acquire(ctx, v1alpha1.AnyClaim, framework.MakeAcquire(actor.RuntimeName, "s", actor.Handle), metav1.CreateOptions{})
		return err
	})
	renewed := tlsSecret(t, ca)
	renewed.ResourceVersion = secret.ResourceVersion
	require.NoError(t, c.Client.Update(t.Context(), renewed))
	framework.Eventually(t, secretTimeout, "the renewed certificate is served", func(ctx context.Context) (*x509.Certificate, error) {
		return framework.ServedCertificate(ctx, address, rest.TLSClientConfig{CAData: ca.Cert})
	}, func(served *x509.Certificate) bool { return !served.Equal(before) })
	tally := stop()
	assert.Empty(t, tally.Failures)
	assert.NotZero(t, tally.Count)
	assert.Equal(t, servers[0].UID, w.Servers()[0].UID, "without a restart")
}

// tlsSecret is the Secret of a newly issued certificate, as the component's cert-manager objects would have it.
func tlsSecret(t *testing.T, ca *certs.CA) *corev1.Secret {
	t.Helper()
	issued, err := ca.Issue(x509.Certificate{
		DNSNames:    []string{framework.ServerHost},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	})
	require.NoError(t, err)
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: framework.SystemNamespace, Name: "sandbox-apiserver-tls"},
		Type:       corev1.SecretTypeTLS,
		Data:       map[string][]byte{"ca.crt": ca.Cert, corev1.TLSCertKey: issued.Cert, corev1.TLSPrivateKeyKey: issued.Key},
	}
}
