package evaluation

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// The egress proxy knows the usual names of the mock hosts by an address that is not public, so they get others here.
const mirrorHost, forgeHost = "mirror.example.com", "forge.example.com"

// ComparesWithDocker runs a file of test/evaluations/docker, which has both harnesses do the same work in Docker and in
// sandboxes.
func ComparesWithDocker(t *testing.T, file string) {
	e := actor.NewEvaluator(t).In(t)
	harbor, err := e.InstallHarbor(t.Context())
	e.Needs(err)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	servesPublicHosts(e)
	docker := e.StartDocker(t, resolver(framework.OutsideHost))
	image := pushesMachine(e)
	initsClass(e, image)

	prepare := docker.Exports + fmt.Sprintf(`ln -s %q "$DOCKER_CONFIG/cli-plugins"
		export TEST_IMAGE=%s TEST_HARBOR=%q/harbor
		docker pull --quiet $TEST_IMAGE
		`, docker.Plugins, image, harbor)
	RunsPytest(e, "docker", inspect, prepare, "-rP "+file)
}

func servesPublicHosts(e actor.Evaluator) {
	mirror, err := doubles.NewMirror(e.T.Context(), filepath.Join(e.Root, "bin"))
	require.NoError(e.T, err)
	e.Tracker.Handle(mirrorHost, mirror)
	forge, err := doubles.NewForge(e.T.Context(), e.T.TempDir())
	require.NoError(e.T, err)
	e.Tracker.Handle(forgeHost, forge)
}

// resolver returns a name server's answers, in which the public hosts have this address.
func resolver(address string) func(name string) string {
	return func(name string) string {
		if name == mirrorHost+"." || name == forgeHost+"." {
			return address
		}
		return ""
	}
}

// initsClass creates the class of the page on evaluations. Only the trust in the mock hosts is added, and the
// request is lowered to fit the node.
func initsClass(e actor.Evaluator, image string) {
	e.ClustersRegistry().CreateSecret(e.NS, "pull")
	e.Does(`kubectl sandbox init -n $NS --apply --evaluations --cpu-request 50m --internet --image $1 \
			--images "${1%:*}"
		kubectl patch -n $NS sbc my-agent-shell --type=merge -p 'spec: {imagePullSecrets: [{name: pull}]}'`, image)
	e.TrustsTrackerOnTheInternet()
	e.ResolvesForProxy(resolver(framework.PublicHost)) // its sandbox also pulls the image
}
