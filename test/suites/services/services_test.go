package services

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
)

// TestEvaluations_Services runs tasks with several services. On two nodes it runs only test/evaluations/shop.
func TestEvaluations_Services(t *testing.T) {
	e := actor.NewEvaluator(t)
	harbor, err := e.InstallHarbor(t.Context())
	e.Needs(err)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	images := evaluation.PushesTaskImages(e)
	evaluation.PushesServers(e, images)

	selection, variables := "-rP test_services_like_docker.py", "export OMNIA_SANDBOX_ACCEPT=starved,network\n"
	if e.Info.SecondNodeName != "" {
		// The client and nginx each reserve more than half a node.
		memory := resource.MustParse(e.Does("kubectl get node $1 -o jsonpath={.status.allocatable.memory}",
			e.Info.SecondNodeName))
		variables += fmt.Sprintf("export TEST_MEMORY=%dm\n", memory.Value()>>21+1)
		selection += " -k shop"
	}
	for harness, programs := range map[string]string{"inspect": inspect, "harbor": harbor} {
		t.Run(harness, func(t *testing.T) {
			e := e.In(t)
			evaluation.RunsPytest(e, harness, programs, evaluation.InitsForEvaluations(e, images)+variables, selection)
		})
	}
}
