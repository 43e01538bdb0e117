package actor

import (
	"crypto/rand"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"sync/atomic"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/util/cert"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
)

// Registry is the cluster's registry, or a front of it. All have the same images.
type Registry struct {
	Person
	Host, Password string
	// Failure is the status with which a front answers every request, or DropsConnections, or zero.
	Failure *atomic.Int32
	// Access is for the test's own requests.
	Access []remote.Option
}

const DropsConnections = -1

func (p Person) ClustersRegistry() Registry {
	password, err := os.ReadFile(p.Info.PKI(info.RegistryPassword))
	require.NoError(p.T, err)
	return p.registryAt(p.Info.Registry, string(password), p.trustsCluster())
}

func (p Person) trustsCluster() http.RoundTripper {
	roots, err := cert.NewPool(p.Info.PKI("ca.crt"))
	require.NoError(p.T, err)
	return &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
}

func (p Person) registryAt(host, password string, transport http.RoundTripper) Registry {
	login := remote.WithAuth(&authn.Basic{Username: info.RegistryUser, Password: password})
	access := []remote.Option{login, remote.WithTransport(transport)}
	return Registry{Person: p, Host: host, Password: password, Access: access}
}

// RunsRegistry starts a front that demands this password, or none if it is empty. On loopback, containerd accepts any
// certificate.
func (p Person) RunsRegistry(password string) Registry {
	return p.RunsRegistryAt("127.0.0.1", password)
}

func (p Person) RunsRegistryAt(ip, password string) Registry {
	upstream := p.ClustersRegistry()
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: upstream.Host})
	proxy.Transport = p.trustsCluster()
	failure := &atomic.Int32{}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, given, _ := r.BasicAuth()
		switch status := int(failure.Load()); {
		case status == DropsConnections:
			panic(http.ErrAbortHandler)
		case status != 0:
			w.WriteHeader(status)
		case password != "" && given != password:
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		default:
			r.SetBasicAuth(info.RegistryUser, upstream.Password)
			proxy.ServeHTTP(w, r)
		}
	})
	listener, err := net.Listen("tcp", ip+":0")
	require.NoError(p.T, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.StartTLS()
	p.T.Cleanup(server.Close)
	front := p.registryAt(listener.Addr().String(), password, server.Client().Transport)
	front.Failure = failure
	return front
}

// Push returns the image's new name. It gets another ID too, because the kubelet remembers by ID which images need a password.
func (r Registry) Push(archive, repository string) string {
	tag := r.Host + "/" + repository + ":" + rand.Text()
	r.PushAs(archive, tag)
	return tag
}

// PushAs sets or moves a tag.
func (r Registry) PushAs(archive, tag string) { r.Write(tag, r.WithNewID(archive)) }

// Write pushes an image or an index.
func (r Registry) Write(tag string, content remote.Taggable) {
	reference, err := name.NewTag(tag)
	require.NoError(r.T, err)
	require.NoError(r.T, remote.Push(reference, content, r.Access...))
}

func (r Registry) CreateSecret(namespace, secret string) {
	r.Does("kubectl create secret docker-registry -n $1 $2 --docker-server=$3 --docker-username=robot --docker-password=$4",
		namespace, secret, r.Host, r.Password)
}
