package oracles

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
)

// TestEvaluations_Oracles compares our builds with buildah's, and our reading of compose files with Docker Compose's.
func TestEvaluations_Oracles(t *testing.T) {
	e := actor.NewEvaluator(t).In(t)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	compose, evaluations, err := e.InstallOracles(t.Context())
	e.Needs(err)
	prepare := evaluation.InitsForEvaluations(e, evaluation.PushesTaskImages(e)) +
		fmt.Sprintf("export TEST_COMPOSE=%q TEST_EVALUATIONS=%q\n", compose, evaluations)
	evaluation.RunsPytest(e, "inspect", inspect, prepare, "-rP test_reads_like_docker.py")
	evaluation.RunsPytest(e, "inspect", inspect, prepare, "test_builds_like_docker.py")
}
