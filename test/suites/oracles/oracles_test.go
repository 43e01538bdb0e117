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
	e := actor.NewEvaluator(t)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	compose, evaluations, err := e.InstallOracles(t.Context())
	e.Needs(err)
	t.Run("reads", func(t *testing.T) {
		e := e.In(t) // its runtime gets only dry runs
		e.Does("kubectl sandbox init -n $NS --apply --evaluations --cpu-request 50m --internet --max-gpus 1 --images $1",
			"docker.io,ghcr.io,mcr.microsoft.com,registry.rocket.chat")
		prepare := fmt.Sprintf("export TEST_COMPOSE=%q TEST_EVALUATIONS=%q\n",
			compose, evaluations)
		evaluation.RunsPytest(e, "inspect", inspect, prepare, "-rP test_reads_like_docker.py test_text_like_docker.py")
	})
	t.Run("builds", func(t *testing.T) {
		e := e.In(t)
		prepare := evaluation.InitsForEvaluations(e, evaluation.PushesTaskImages(e))
		evaluation.RunsPytest(e, "inspect", inspect, prepare, "test_builds_like_docker.py")
	})
}
