package install

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// evaluator is a person who runs tasks in images of their own, with a Debian mirror and a registry.
type evaluator struct {
	person
	// caFile has the mirror's certificate authority.
	caFile   string
	registry localRegistry
}

// installWithPlugin installs an overlay, and returns a person who has the plugin.
func installWithPlugin(t *testing.T, overlay string) person {
	p := person{world: install(t, overlay, nil), dir: t.TempDir()}
	p.kubeconfig = p.Info.Kubeconfig()
	plugin, err := image.Built(t.Context(), p.Root, "./cmd/kubectl-sandbox")
	require.NoError(t, err)
	p.does(`cp "$1" .`, plugin)
	return p
}

// newEvaluator installs the local overlay, and returns an evaluator with the plugin and the images.
func newEvaluator(t *testing.T) evaluator {
	p := installWithPlugin(t, framework.LocalOverlay)
	ctx := t.Context()
	require.NoError(t, p.LoadTaskImages(ctx))
	tracker, closeTracker, err := p.OpenTracker(ctx)
	require.NoError(t, err)
	t.Cleanup(closeTracker)
	caFile, err := p.ServeMirror(ctx, tracker, t.TempDir())
	require.NoError(t, err)
	return evaluator{p, caFile, p.runsRegistry("")}
}

// in is the same evaluator in a new namespace that enforces the baseline Pod Security Standard.
func (e evaluator) in(t *testing.T) evaluator {
	e.person = e.person.in(t)
	e.does("kubectl label --overwrite namespace $NS pod-security.kubernetes.io/enforce=baseline")
	return e
}

// runsInParallel runs each subtest in a namespace of its own.
func (e evaluator) runsInParallel(subtests map[string]func(evaluator)) {
	for name, subtest := range subtests {
		e.t.Run(name, func(t *testing.T) {
			t.Parallel()
			subtest(e.in(t))
		})
	}
}

// inits creates a runtime with full root, which permits the tasks' images and those of the registry.
func (e evaluator) inits(flags string) string {
	e.t.Helper()
	return e.does(`kubectl sandbox init -n $NS --apply --full-root --image $1 --images "$2" `+flags,
		framework.DebianImage, "sandbox.omnia/*,"+e.registry.host+"/tasks/*")
}

func (e evaluator) allowsMirror() {
	e.t.Helper()
	e.does("kubectl sandbox allow -n $NS $1 --ca-file $2", doubles.PackagesHost, e.caFile)
}

// exports begins a script with the variables that the Python tests read. The gateway's address is that of its Service.
func (e evaluator) exports() string {
	return e.withToken().exports() + fmt.Sprintf(`export OMNIA_SANDBOX_RUNTIME=my-agent PYTHONDONTWRITEBYTECODE=1
		export TEST_IMAGE_DEBIAN=%s TEST_IMAGE_APP=%s TEST_IMAGE_REPORTS=%s TEST_IMAGE_MISSING=%s TEST_MIRROR_URL=%s
		`, framework.DebianImage, framework.AppImage, framework.ReportsImage, e.missingImage(), doubles.MirrorURL)
}

// missingImage is permitted, but the registry does not have it.
func (e evaluator) missingImage() string { return e.registry.host + "/tasks/missing:1" }
