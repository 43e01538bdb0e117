// Package upgrade installs the last release from git's history, upgrades it to this tree, and goes back. It tests what
// runs during an upgrade. test/formats tests the stored data of all releases.
package upgrade

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// The last release.
const (
	lastVersion = "0.6.0"
	lastCommit  = "37399263"
)

// features has a function for each feature that must outlive a change of release. The function uses the feature in the
// person's namespace, and returns a check to run under the other release.
var features = []func(actor.Person) (check func()){
	leavesKeyAndVariables, leavesDisks, leavesProposal, leavesReusedPod, leavesGroup, leavesListOfHosts,
	leavesDataVolume, leavesTransparentNetwork, leavesHome,
}

func TestUpgrade_FromTheLastRelease_SandboxesAndTheirDataAreKept_AlsoOnTheWayBack(t *testing.T) {
	p := installsLastRelease(t)
	check := leavesAllFeatures(p)

	upgradesEverySort(p)
	p.Does("tar -xzf v0.0.2/kubectl-sandbox_linux_$ARCH.tar.gz")
	check()

	check = leavesAllFeatures(p)
	rollsOut(p, "v0.0.1")
	p.Does("tar -xzf v0.0.1/kubectl-sandbox_linux_$ARCH.tar.gz")
	p.Sees("Server Version: v0.0.1", "kubectl sandbox version")
	check()
}

func leavesAllFeatures(p actor.Person) (check func()) {
	var checks []func()
	for _, leave := range features {
		checks = append(checks, leave(p.In(p.T)))
	}
	return func() {
		for _, check := range checks {
			check()
		}
	}
}

// installsLastRelease builds and installs the last release as v0.0.1, and builds this tree as v0.0.2. The person's
// folder "earlier" has the files of the last release.
func installsLastRelease(t *testing.T) actor.Person {
	p := actor.NewPerson(t)
	p.Vacate(t)
	require.NoError(t, p.LoadSampleImages(t.Context()))
	require.NoError(t, p.LoadBusyboxImage(t.Context()))
	p.Does(`set -o pipefail; mkdir earlier; git -C "$ROOT" archive $1 | tar -xC earlier`, lastCommit)
	p.Does(`make -C earlier release browser-image VERSION=v0.0.1 PLATFORMS=linux/$ARCH DIST="$PWD/v0.0.1"
		go -C "$ROOT" run ./hack/cluster load "$PWD"/v0.0.1/images/*.tar "$PWD/earlier/bin/sandbox-browser.tar"
		tar -xzf v0.0.1/kubectl-sandbox_linux_$ARCH.tar.gz`)
	p.Releases("v0.0.2")
	p = p.Installs(t, actor.ApplyInstallYAML)
	p.Does(actor.DeleteClaims) // the claim of the greeting would end at any time
	p.Does(actor.AwaitStore)
	return p
}

// upgradesEverySort upgrades while a sandbox of each sort runs, and checks that they and the earlier clients work.
func upgradesEverySort(p actor.Person) {
	t := p.T
	kept := p.Keeps()
	sorts := createsEverySort(p)
	before := runningSandboxes(p)
	t.Logf("before the upgrade:\n%s", strings.Join(before, "\n"))

	caller := p.Caller(p.NS)
	stop := framework.Steadily(t, 5, func(ctx context.Context, _ int) error {
		sandbox, err := caller.Acquire(ctx, ofSort("plain"))
		if err == nil && sandbox.UID != sorts["plain"].UID {
			return fmt.Errorf("the handle has another claim: %s", sandbox.UID)
		}
		return err
	})
	rollsOut(p, "v0.0.2")
	p.Sees("Client Version: v0.0.1\nServer Version: v0.0.2", "kubectl sandbox version")
	woken := acquires(p, "suspended") // which takes the new leader
	tally := stop()
	t.Logf("%d acquires during the upgrade, %d failed; the longest took %s",
		tally.Count, len(tally.Failures), tally.Longest)
	assert.Empty(t, tally.Failures)

	assert.Subset(t, runningSandboxes(p), before)
	assert.Equal(t, sorts["suspended"].UID, woken.UID)
	assert.Equal(t, "kept", p.Does("kubectl sandbox shell -n $NS $1 -- cat file", kept))
	for _, sort := range sortsWithAFile {
		assert.Equal(t, sort, inPod(p, acquires(p, sort), "cat "+fileOf(sort)))
	}
	_, err := caller.Sync(t.Context(), sorts["copy"].Name, v1alpha1.PromotionOptions{})
	assert.NoError(t, err, "a copy of the earlier version is promoted by this one")
	runsEarlierClients(p.In(t).Inits().WithToken())
}

// rollsOut replaces the installation with another version.
func rollsOut(p actor.Person, version string) {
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
	a.Does(`"$ROOT/hack/install-packages.sh"
		ln -s "$ROOT/clients/typescript/node_modules" earlier/clients/typescript/
		mkdir node_modules; ln -s ../earlier/clients/typescript node_modules/omnia-sandboxes
		cp earlier/examples/agent/agent.ts agent.mjs`)
	const python = "PYTHONPATH=earlier/clients/python:$ROOT/bin/python python3 -B "
	for _, example := range []string{python + "earlier/examples/agent/agent.py", "node agent.mjs"} {
		assert.Contains(a.T, a.Does(a.Exports()+example), "Linux", example)
	}
}
