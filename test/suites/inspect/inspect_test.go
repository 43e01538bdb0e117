package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
)

func TestEvaluations_Inspect(t *testing.T) {
	e := actor.NewEvaluator(t).In(t)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	evaluation.ChecksTypes(e, "inspect")
	evaluation.TestsProvider(e, "inspect", inspect, "",
		"--ignore=test_batch.py --ignore=test_reuse.py --ignore=test_builds.py --ignore-glob=*_like_docker.py")
	t.Run("builds", func(t *testing.T) {
		evaluation.TestsProvider(e.In(t), "inspect", inspect, "--snapshots", "test_builds.py")
	})
}
