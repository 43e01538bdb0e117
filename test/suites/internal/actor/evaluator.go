package actor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// Evaluator is a person who runs tasks in images of their own, with a Debian mirror and a registry.
type Evaluator struct {
	Person
	// CAFile has the mirror's certificate authority.
	CAFile   string
	Registry Registry
	// Tracker is the host outside the cluster that serves the mirror.
	Tracker *framework.Tracker
}

// NewEvaluator installs the local overlay, and returns an evaluator with the plugin and the images.
func NewEvaluator(t *testing.T) Evaluator {
	p := InstallWithPlugin(t, framework.LocalOverlay)
	ctx := t.Context()
	require.NoError(t, p.LoadTaskImages(ctx))
	tracker, closeTracker, err := p.OpenTracker(ctx)
	require.NoError(t, err)
	t.Cleanup(closeTracker)
	caFile, err := p.ServeMirror(ctx, tracker, t.TempDir())
	require.NoError(t, err)
	return Evaluator{p, caFile, p.RunsRegistry(""), tracker}
}

// In is the same evaluator in a new namespace that enforces the baseline Pod Security Standard.
func (e Evaluator) In(t *testing.T) Evaluator {
	e.Person = e.Person.In(t)
	e.Does("kubectl label --overwrite namespace $NS pod-security.kubernetes.io/enforce=baseline")
	return e
}

// RunsInParallel runs each subtest in a namespace of its own.
func (e Evaluator) RunsInParallel(subtests map[string]func(Evaluator)) {
	for name, subtest := range subtests {
		e.T.Run(name, func(t *testing.T) {
			t.Parallel()
			subtest(e.In(t))
		})
	}
}

// Inits creates a runtime with full root, which permits the tasks' images and those of the registry. It has a pool only
// if the flags ask for one, so that a test knows all pods of its namespace.
func (e Evaluator) Inits(flags string) string {
	e.T.Helper()
	return e.Does(`kubectl sandbox init -n $NS --apply --pool 0 --full-root --image $1 --images "$2" `+flags,
		framework.DebianImage, "sandbox.omnia/*,"+e.Registry.Host+"/tasks/*")
}

func (e Evaluator) AllowsMirror() {
	e.T.Helper()
	e.Does("kubectl sandbox allow -n $NS $1 --ca-file $2", doubles.PackagesHost, e.CAFile)
}

// Exports begins a script with the variables that the Python tests read. The gateway's address is that of its Service.
func (e Evaluator) Exports() string {
	return e.WithToken().Exports() + fmt.Sprintf(`export OMNIA_SANDBOX_RUNTIME=my-agent PYTHONDONTWRITEBYTECODE=1
		export TEST_IMAGE_DEBIAN=%s TEST_IMAGE_APP=%s TEST_IMAGE_REPORTS=%s TEST_IMAGE_MISSING=%s TEST_MIRROR_URL=%s
		`, framework.DebianImage, framework.AppImage, framework.ReportsImage, e.MissingImage(), doubles.MirrorURL)
}

// MissingImage is permitted, but the registry does not have it.
func (e Evaluator) MissingImage() string { return e.Registry.Host + "/tasks/missing:1" }
