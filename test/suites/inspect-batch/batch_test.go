package inspectbatch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
)

func TestEvaluations_InspectBatch(t *testing.T) {
	e := actor.NewEvaluator(t).In(t)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	evaluation.TestsProvider(e, "inspect", inspect, "", "test_batch.py")
}
