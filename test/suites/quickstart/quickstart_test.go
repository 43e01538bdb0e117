package quickstart

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/pages"
)

const (
	// unprivilegedMake runs make as a user without capabilities, who has only the programs in $TOOLS. The user
	// namespace lets that user share this one's build cache.
	unprivilegedMake = `make() { unshare --map-user=1000 --map-group=1000 env PATH="$TOOLS" make -C "$ROOT" "$@"; }
`
	installsHere = unprivilegedMake + "make install CONTEXT=omnia-cluster "
	serverPodUID = "kubectl get pods -n sandbox-system -l app.kubernetes.io/name=sandbox-apiserver " +
		"-o jsonpath={.items..metadata.uid}"
)

// TestQuickstart runs make install on an empty cluster, and then again in several ways.
func TestQuickstart(t *testing.T) {
	p := actor.NewPerson(t)
	p.UsesZsh = true
	p.Vacate(t)
	p = p.In(t)
	p.Kubeconfig = filepath.Join(p.Dir, "kubeconfig")
	p.Does(`cp "$1" kubeconfig; kubectl config set-context --current --namespace=$NS
		mkdir tools; ln -s $(command -v go kubectl make echo) tools; ln -s "$ROOT/bin/kubectl-sandbox" .`,
		p.Info.Kubeconfig())
	t.Setenv("TOOLS", filepath.Join(p.Dir, "tools"))
	t.Setenv("DOCKER_CONFIG", p.Dir)
	t.Setenv("SSL_CERT_DIR", p.Info.PKI(""))
	registry := p.ClustersRegistry()
	throughRegistry := installsHere + "REGISTRY=" + registry.Host + "/omnia "

	assert.Contains(t, p.Fails(installsHere), "REGISTRY is not set")
	assert.Regexp(t, "docker login "+registry.Host+".*UNAUTHORIZED", p.Fails(throughRegistry))
	login := fmt.Appendf(nil, `{"auths": {%q: {"username": %q, "password": %q}}}`,
		registry.Host, info.RegistryUser, registry.Password)
	require.NoError(t, os.WriteFile(filepath.Join(p.Dir, "config.json"), login, 0o600))

	p.Does("kubectl create namespace sandbox-system")
	assert.Contains(t, p.Fails(throughRegistry), "make install did not create it")
	p.Does("kubectl delete namespace sandbox-system")

	debian, err := p.BuildDebianImage(t.Context())
	require.NoError(t, err)
	pages.Follows(p, "quickstart.md", unprivilegedMake+fmt.Sprintf(`ln -s "$ROOT"/{bin,clients,examples} .
		export PULL_USER=%s PULL_PASSWORD=%s IMAGE=%s`,
		info.RegistryUser, registry.Password, registry.Push(debian, "python")),
		"my-cluster", "omnia-cluster", "registry.example.com", registry.Host)

	claim, server := p.Keeps(), p.Does(serverPodUID)
	again := p.Does(throughRegistry)
	assert.Contains(t, again, "agentruntimes.omnia.altairalabs.ai serverside-applied")
	assert.NotContains(t, again, "WARNING")
	assert.Contains(t, again, "Hello from a sandbox")
	assert.Equal(t, server, p.Does(serverPodUID), "nothing has changed, so the server keeps running")

	const crd = "crd/agentruntimes.omnia.altairalabs.ai"
	p.Does(`kubectl patch $1 --type=json -p '[{"op": "add", "value": {"type": "string"},
		"path": "/spec/versions/0/schema/openAPIV3Schema/properties/ofOmnia"}]'`, crd)
	upgradesAsKind(p)
	assert.Contains(t, p.Does("kubectl get $1 -o yaml", crd), "ofOmnia", "a CRD that somebody else has written")
	assert.Equal(t, "kept", p.RunsIn(claim, "cat file"))
	keepsLoadedImages(p)

	p.Does(`kubectl delete sbclaim,sbx --all -n $NS
		$(GOWORK=off go -C "$ROOT/hack/release" tool -n helm) uninstall omnia-sandboxes -n omnia-sandboxes --wait`)
	p.NothingLeft()
}

// upgradesAsKind replaces kind and docker by scripts, which pass their commands on to the node's real containerd.
func upgradesAsKind(p actor.Person) {
	p.T.Setenv("CONTAINERD_ADDRESS", actor.ContainerdSocket)
	p.Does(`rm tools/kubectl; cp "$TESTDATA"/kind/* tools; echo 'gateway: {replicas: 1}' >values.yaml`)
	p.Does(installsHere + "VERSION=v0.0.1-kind VALUES=$PWD/values.yaml")
	assert.Contains(p.T, p.Does("kubectl sandbox version"), "Server Version: v0.0.1-kind")
	assert.Equal(p.T, "1", p.Does("kubectl get -n sandbox-system deployment/sandbox-gateway -o jsonpath={.spec.replicas}"))
}

// keepsLoadedImages has the kubelet delete every image that it may.
func keepsLoadedImages(p actor.Person) {
	require.NoError(p.T, p.LoadBusyboxImage(p.T.Context()))
	unpinned := "sandbox.omnia/unpinned:" + rand.Text()
	p.Loads(unpinned, p.WithNewID(p.BusyboxArchive()))
	restartKubelet := func(flags ...string) {
		require.NoError(p.T, p.KillComponent(p.T.Context(), "kubelet"))
		require.NoError(p.T, p.StartComponent(p.T.Context(), "kubelet", flags...))
	}
	restartKubelet("--image-gc-high-threshold=1", "--image-gc-low-threshold=0")
	defer restartKubelet()
	// Only the second collection, after five minutes, finds images that are old enough. Both free less than they should.
	framework.Eventually(p.T, 10*time.Minute, "two collections", func(ctx context.Context) (string, error) {
		const sinceStart = `tac "$1/log/kubelet.log" | sed '/^+ /q' | grep 'Image garbage collection' || true`
		return p.Tries(ctx, sinceStart, p.Info.Dir)
	}, func(log string) bool { return strings.Contains(log, "failed multiple times") })
	left := p.Does(actor.NodeImages + "list --quiet")
	assert.NotContains(p.T, left, unpinned)
	assert.Contains(p.T, left, "sandbox.omnia/sandbox-tools:v0.0.1-kind")
	assert.Contains(p.T, left, "sandbox.omnia/sandbox-egress:v0.0.1-kind")
}
