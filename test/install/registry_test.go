package install

import (
	"crypto/rand"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// localRegistry is a registry on loopback.
type localRegistry struct {
	person
	host, password string
	// rateLimited makes it answer every request for a manifest with 429.
	rateLimited *atomic.Bool
}

// runsRegistry starts a registry that demands this password, or none if it is empty.
func (p person) runsRegistry(password string) localRegistry {
	images := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	rateLimited := &atomic.Bool{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, given, _ := r.BasicAuth()
		switch {
		case password != "" && given != password:
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		case rateLimited.Load() && strings.Contains(r.URL.Path, "/manifests/"):
			const body = `{"errors": [{"code": "TOOMANYREQUESTS", "message": "too many pulls from this address"}]}`
			http.Error(w, body, http.StatusTooManyRequests)
		default:
			images.ServeHTTP(w, r)
		}
	}))
	p.t.Cleanup(server.Close)
	return localRegistry{p, server.Listener.Addr().String(), password, rateLimited}
}

// push returns the image's new name. It gets another ID too, because the kubelet remembers by ID which images need a password.
func (r localRegistry) push(archive, repository string) string {
	tag := r.host + "/" + repository + ":" + rand.Text()
	r.pushAs(archive, tag)
	return tag
}

// pushAs sets or moves a tag.
func (r localRegistry) pushAs(archive, tag string) {
	reference, err := name.NewTag(tag)
	require.NoError(r.t, err)
	auth := remote.WithAuth(&authn.Basic{Username: "robot", Password: r.password})
	require.NoError(r.t, remote.Write(reference, r.withNewID(archive), auth))
}

// withNewID returns an image that differs from the archive's only in its history.
func (p person) withNewID(archive string) v1.Image {
	image, err := tarball.ImageFromPath(archive, nil)
	require.NoError(p.t, err)
	image, err = mutate.Append(image, mutate.Addendum{History: v1.History{Comment: rand.Text(), EmptyLayer: true}})
	require.NoError(p.t, err)
	return image
}

func (r localRegistry) createSecret(namespace, secret string) {
	r.does("kubectl create secret docker-registry -n $1 $2 --docker-server=$3 --docker-username=robot --docker-password=$4",
		namespace, secret, r.host, r.password)
}

// usesAPrivateRegistry leaves the server with its private images, which the node has by then.
func (p person) usesAPrivateRegistry() {
	own, tenants := p.runsRegistry(rand.Text()), p.runsRegistry(rand.Text())
	sets := p.Kube.AppsV1().StatefulSets(framework.SystemNamespace)
	server, err := sets.Get(p.t.Context(), framework.ServerName, metav1.GetOptions{})
	require.NoError(p.t, err)
	template := &server.Spec.Template
	for _, image := range []string{"tools", "egress"} {
		template.Annotations["sandbox.omnia/"+image+"-image"] = own.push(filepath.Join(p.dir, "v0.0.1/images/sandbox-"+image+"-"+runtime.GOARCH+".tar"), image)
	}
	template.Spec.Containers[0].Args = append(template.Spec.Containers[0].Args,
		"--image-pull-secret=own", "--pod-label=team=platform", "--class-pod-keys=team", "--ignore-webhook=warden.example.com")
	server.ResourceVersion = ""
	_, err = sets.Update(p.t.Context(), server, metav1.UpdateOptions{})
	require.NoError(p.t, err)
	p.does(awaitServer)
	p.consults("", "^Images: .*"+own.host+"/tools.*no basic auth credentials.*imagePullSecrets")

	own.createSecret(framework.SystemNamespace, "own")
	report := p.consults("--namespace-labels=test-policy=on,test-webhook=on --storage-class=test-local")
	assert.Contains(p.t, report.Check("Storage").Warning, "[ReadWriteOnce]")

	own.createSecret(p.namespace, "own")
	tenants.createSecret(p.namespace, "tenant")
	p.does("kubectl sandbox init -n $NS --apply --image $1", tenants.push(p.busyboxArchive(), "shell"))
	const patch = `kubectl patch -n $NS sandboxclass my-agent-shell --type=merge -p "$1"`
	refusal, _ := p.tries(p.t.Context(), patch, "spec: {podAnnotations: {k8s.v1.cni.cncf.io/networks: other}}")
	assert.Contains(p.t, refusal, "--class-pod-keys (team)")
	p.does(patch, "spec: {imagePullSecrets: [{name: tenant}], podLabels: {team: shop}}")
	assert.Equal(p.t, "kept", p.does("kubectl sandbox shell -n $NS $1 -- cat file", p.keeps()))
	assert.Equal(p.t, "tenant own", p.does("kubectl get pods -n $NS -l team=shop -o 'jsonpath={..imagePullSecrets[*].name}'"))
}
