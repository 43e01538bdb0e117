package main

import (
	"context"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const sessionSample = "manifests/samples/session"

// runSession starts the receiver first, because a report that fails is not sent again at once.
func runSession(ctx context.Context, s *story, c *framework.Cluster) error {
	// Of each step, only the last command is shown.
	for _, step := range [][]string{
		{
			"apply -f " + sessionSample + "/usage.yaml", "rollout status -n sample-usage deploy/receiver --timeout=2m",
			"delete ags fix-4790 --ignore-not-found --timeout=2m", "apply -f " + sessionSample,
		},
		{"wait ags/fix-4790 --for=jsonpath={.status.outcome.result}=Succeeded --timeout=2m", "get ags"},
		{"logs deploy/sample-tool --tail=1"},
		{"wait ags/fix-4790 --for=jsonpath={.status.outcome.usageReport}=Recorded --timeout=2m", "exec -n sample-usage deploy/receiver -- /session ledger"},
	} {
		err := s.ask("kubectl "+step[len(step)-1], func() (out string, err error) {
			for _, line := range step {
				if out, err = c.Kubectl(ctx, strings.Fields(line)...); err != nil {
					break
				}
			}
			return out, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
