// Package issuer publishes what a tool needs to reach and trust the issuer of session tokens. It publishes no private key, and caches no ConfigMap.
package issuer

import (
	"context"
	"fmt"
	"maps"
	"net"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// ConfigMapName is the ConfigMap in the server's namespace, which every user may get.
const ConfigMapName = "sandbox-issuer"

type publisher struct{ setup.Clusters }

// Add has the leader keep the ConfigMap.
func Add(to setup.Clusters) error { return to.Manager.Add(publisher{to}) }

// Start polls until ctx ends, because neither the keys nor the ConfigMap are watched.
func (p publisher) Start(ctx context.Context) error {
	for {
		pause := setup.Soon // the Service is read from the cache, so waiting for it costs nothing
		ip, obstacle, err := p.ServerIP(ctx)
		if err == nil && !obstacle.Exists() {
			pause, err = setup.Recheck, p.publish(ctx, p.data(ip))
		}
		if err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "Publishing the issuer of session tokens", "configMap", ConfigMapName)
		}
		if await.Timer(ctx, time.After(pause)) != nil { // the machine's clock, as for the keys
			return nil //nolint:nilerr // The server is stopping.
		}
	}
}

func (p publisher) data(ip string) map[string]string {
	host, port := fmt.Sprintf("%s.%s.svc", p.Network.ServiceName, p.ServerNamespace), strconv.Itoa(hostobjects.PodEndpointPort)
	var authorities []byte
	for _, seal := range p.Keys() {
		authorities = append(authorities, keys.PEM(seal.IssuerAuthority(host).Certificate)...)
		authorities = append(authorities, keys.PEM(seal.PodEndpointAuthority().Certificate)...)
	}
	return map[string]string{"issuer": "https://" + net.JoinHostPort(host, port), "address": net.JoinHostPort(ip, port), "ca.crt": string(authorities)}
}

func (p publisher) publish(ctx context.Context, data map[string]string) error {
	published := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: p.ServerNamespace, Name: ConfigMapName}}
	err := p.Host.Live.Get(ctx, client.ObjectKeyFromObject(published), published)
	before := published.DeepCopy()
	published.Data = data
	switch {
	case apierrors.IsNotFound(err):
		return p.Host.Create(ctx, published, client.DisableReadYourWritesConsistency) // without that option, all ConfigMaps would be cached
	case err == nil && !maps.Equal(before.Data, data):
		return p.Host.Patch(ctx, published, client.MergeFrom(before), client.DisableReadYourWritesConsistency)
	}
	return err
}
