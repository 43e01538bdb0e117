package scores

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
)

// TestEvaluations_Scores runs tasks whose scores depend on a difference from Docker.
func TestEvaluations_Scores(t *testing.T) {
	e := actor.NewEvaluator(t)
	harbor, err := e.InstallHarbor(t.Context())
	e.Needs(err)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	images := evaluation.PushesTaskImages(e)
	tests := func(harness, programs string) func(actor.Evaluator) {
		return func(e actor.Evaluator) {
			evaluation.RunsPytest(e, harness, programs, evaluation.InitsForEvaluations(e, images),
				"test_scores_like_docker.py")
		}
	}
	e.RunsInParallel(map[string]func(actor.Evaluator){"inspect": tests("inspect", inspect), "harbor": tests("harbor", harbor)})
}
