package inspectreuse

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
)

func TestEvaluations_InspectWithReuse(t *testing.T) {
	e := actor.NewEvaluator(t).In(t)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	prepare := evaluation.InitsForEvaluations(e, evaluation.PushesTaskImages(e))
	evaluation.RunsPytest(e, "inspect", inspect, prepare+"export TEST_NODE="+e.Info.NodeName+"\n", "-rP test_reuse.py")
}
