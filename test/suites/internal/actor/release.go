package actor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	ApplyInstallYAML  = "kubectl apply --server-side -f v0.0.1/omnia-crds.yaml -f v0.0.1/install.yaml"
	DeleteInstallYAML = "kubectl delete apiservice v1alpha1.sandbox.omnia; " +
		"kubectl delete -f $1/install.yaml --ignore-not-found"
)

// Newcomer has the release v0.0.1 with its plugin, and a cluster without any installation.
func Newcomer(t *testing.T) Person {
	p := NewPerson(t)
	p.Vacate(t)
	require.NoError(t, p.LoadBusyboxImage(t.Context()))
	p.Releases("v0.0.1")
	p.Does("tar -xzf v0.0.1/kubectl-sandbox_linux_$ARCH.tar.gz")
	return p
}

// Releases writes this tree's release into a folder with the version's name, and loads its images.
func (p Person) Releases(version string) {
	p.T.Helper()
	p.Does(`make -C "$ROOT" release VERSION=$1 PLATFORMS=linux/$ARCH DIST="$PWD/$1"
		go -C "$ROOT" run ./hack/cluster load "$PWD/$1"/images/*.tar`, version)
}

// Installs does what the README says, without a wait of its own.
func (p Person) Installs(t *testing.T, command string) Person {
	p = p.In(t)
	t.Cleanup(func() {
		if t.Failed() {
			p.ShowServer()
		}
	})
	began := time.Now()
	p.Does(command)
	assert.Regexp(t, "(?m)^hello$", p.Inits().Does("kubectl sandbox run -n $NS -- echo hello"))
	t.Logf("hello after %s", time.Since(began).Round(time.Second))
	return p
}

// Removes uninstalls a release by a command, to which its version is $1.
func (p Person) Removes(version, command string) {
	p.Does("for kind in sbp ags sbclaim sbx sbsnap; do kubectl delete $kind --all --all-namespaces; done")
	p.Does(command+"; kubectl delete -f $1/omnia-crds.yaml", version)
	p.NothingLeft()
	assert.Empty(p.T, p.Does("kubectl get -f $1/install.yaml --ignore-not-found -o name", version))
}
