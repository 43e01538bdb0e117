package issuer

import (
	"crypto/x509"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestConfigMap_WaitsForTheService_TrustsEverySeal_IsRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, service := setuptest.New(t), setuptest.ServerService()
		w.Keys = func() keys.Ring { return keys.Ring{{2}, {1}} }
		go func() { _ = publisher{w.Clusters}.Start(t.Context()) }()
		after := func(pause time.Duration) *corev1.ConfigMap {
			time.Sleep(pause)
			synctest.Wait()
			out := &corev1.ConfigMap{}
			require.NoError(t, client.IgnoreNotFound(w.Host.Live.Get(t.Context(), client.ObjectKey{Namespace: w.ServerNamespace, Name: ConfigMapName}, out)))
			return out
		}
		assert.Empty(t, after(0).Data)
		w.Create(service)
		first, host := after(setup.Soon), service.Name+"."+service.Namespace+".svc"
		assert.Equal(t, "https://"+host+":8083", first.Data["issuer"])
		assert.Equal(t, service.Spec.ClusterIP+":8083", first.Data["address"])
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(first.Data["ca.crt"]))
		for _, seal := range w.Keys() {
			issued, err := seal.IssuerAuthority(host).Issue(host, time.Now())
			require.NoError(t, err)
			_, err = issued.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host})
			require.NoError(t, err)
		}
		edited := after(setup.Recheck)
		assert.Equal(t, first.ResourceVersion, edited.ResourceVersion)
		edited.Data = map[string]string{"issuer": "another"}
		require.NoError(t, w.Host.Update(t.Context(), edited))
		assert.Equal(t, first.Data, after(setup.Recheck).Data)
	})
}
