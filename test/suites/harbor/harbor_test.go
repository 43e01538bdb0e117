package harbor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/pages"
)

// TestEvaluations_Harbor also follows the task page, which needs both harnesses.
func TestEvaluations_Harbor(t *testing.T) {
	e := actor.NewEvaluator(t)
	harbor, err := e.InstallHarbor(t.Context())
	e.Needs(err)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)

	t.Run("evaluations.md", func(t *testing.T) {
		e := e.In(t)
		evaluation.MirrorsConfig(e, evaluation.AppImage(e), "loaded/tasks/app:dev")
		pages.Follows(e.Person, "use/evaluations.md",
			evaluation.LogsInToRegistry(e)+fmt.Sprintf("export PATH=%q:%q:$PATH", inspect, harbor),
			"registry.example.com/tasks/app:1", framework.AppImage, "registry.example.com/", "sandbox.omnia/")
	})
	evaluation.ChecksTypes(e, "harbor")
	t.Run("provider", func(t *testing.T) {
		evaluation.TestsProvider(e.In(t), "harbor", harbor, "",
			"--ignore=test_builds.py --ignore-glob=*_like_docker.py")
	})
	t.Run("builds", func(t *testing.T) {
		evaluation.TestsProvider(e.In(t), "harbor", harbor, "--snapshots", "test_builds.py")
	})
}
