// Package upgrade installs an earlier release from git's history, and upgrades it to this tree.
package upgrade

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

var fromEarlier = flag.Bool("earlier", false, "build earlier commits from git's history, and upgrade from them")

// WithEarlier returns a person on an empty cluster, in whose folder "earlier" has the files of a commit.
func WithEarlier(t *testing.T, commit string) actor.Person {
	p := actor.NewPerson(t)
	if !*fromEarlier {
		t.Skip("it builds an earlier commit: run make test-upgrade")
	}
	p.Vacate(t)
	p.Does(`set -o pipefail; mkdir earlier; git -C "$ROOT" archive $1 | tar -xC earlier`, commit)
	require.NoError(t, p.LoadSampleImages(t.Context()))
	return p
}

// InstallsEarlier builds and installs a commit as v0.0.1, and builds this tree as v0.0.2.
func InstallsEarlier(t *testing.T, commit string) actor.Person {
	p := WithEarlier(t, commit)
	require.NoError(t, p.LoadBusyboxImage(t.Context()))
	// Without this link, format 3's make browser-image writes its program where it does not look for it.
	p.Does("ln -s ../../bin earlier/cmd/sandbox-browser/bin")
	// Earlier releases put this machine's libraries into the browser's image, which only finds Debian's.
	p.Does(`LD_LIBRARY_PATH=/lib/$(uname -m)-linux-gnu \
			make -C earlier release browser-image VERSION=v0.0.1 PLATFORMS=linux/$ARCH DIST="$PWD/v0.0.1"
		go -C "$ROOT" run ./hack/cluster load "$PWD"/v0.0.1/images/*.tar "$PWD/earlier/bin/sandbox-browser.tar"
		tar -xzf v0.0.1/kubectl-sandbox_linux_$ARCH.tar.gz`)
	p.Releases("v0.0.2")
	p = p.Installs(t, actor.ApplyInstallYAML)
	p.Does("kubectl delete sbclaim -n $NS --all --cascade=foreground") // that of the greeting would end at any time
	return p
}

// UpgradesEverySort upgrades while a sandbox of each sort runs, and checks that they and the earlier clients work.
func UpgradesEverySort(p actor.Person) {
	t := p.T
	kept := p.Keeps()
	sorts := createsEverySort(p)
	before := RunningSandboxes(p)
	t.Logf("before the upgrade:\n%s", strings.Join(before, "\n"))

	caller := p.Caller(p.NS)
	stop := framework.Steadily(t, 5, func(ctx context.Context, _ int) error {
		sandbox, err := caller.Acquire(ctx, ofSort("plain"))
		if err == nil && sandbox.UID != sorts["plain"].UID {
			return fmt.Errorf("the handle has another claim: %s", sandbox.UID)
		}
		return err
	})
	RollsOutRelease(p, "v0.0.2")
	p.Sees("Client Version: v0.0.1\nServer Version: v0.0.2", "kubectl sandbox version")
	woken := acquires(p, "suspended") // which takes the new leader
	tally := stop()
	t.Logf("%d acquires during the upgrade, %d failed; the longest took %s", tally.Count, len(tally.Failures), tally.Longest)
	assert.Empty(t, tally.Failures)

	assert.Subset(t, RunningSandboxes(p), before)
	assert.Equal(t, sorts["suspended"].UID, woken.UID)
	assert.Equal(t, "kept", p.Does("kubectl sandbox shell -n $NS $1 -- cat file", kept))
	for _, sort := range sortsWithAFile {
		assert.Equal(t, sort, inPod(p, acquires(p, sort), "cat "+fileOf(sort)))
	}
	_, err := caller.Sync(t.Context(), sorts["copy"].Name, v1alpha1.PromotionOptions{})
	assert.NoError(t, err, "a copy of the earlier version is promoted by this one")
	runsEarlierClients(p.In(t).Inits().WithToken())
}

// RollsOutRelease replaces the installation with another version, which has a snapshot store.
func RollsOutRelease(p actor.Person, version string) {
	p.Does(`kubectl apply --server-side --force-conflicts -f $1/omnia-crds.yaml
		kubectl apply --server-side -f $1/install.yaml
		for workload in statefulset/sandbox-apiserver deployment/sandbox-gateway; do
			kubectl rollout status -n sandbox-system $workload --timeout=5m
		done`, version)
	p.Does(actor.AwaitStore)
}

// runsEarlierClients runs the plugin, both packages and the examples of the earlier commit.
func runsEarlierClients(a actor.Agent) {
	assert.Regexp(a.T, "(?m)^hello$", a.Does("kubectl sandbox run -n $NS -- echo hello"))
	a.Does(`"$ROOT/hack/install-packages.sh"; ln -s "$ROOT/clients/typescript/node_modules" earlier/clients/typescript/
		mkdir node_modules; ln -s ../earlier/clients/typescript node_modules/omnia-sandboxes; cp earlier/examples/agent/agent.ts agent.mjs`)
	const python = "PYTHONPATH=earlier/clients/python:$ROOT/bin/python python3 -B "
	for _, example := range []string{python + "earlier/examples/agent/agent.py", "node agent.mjs"} {
		assert.Contains(a.T, a.Does(a.Exports()+example), "Linux", example)
	}
}
