package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// findFileAgain writes a file in one sandbox of a conversation, and reads it in the next.
func findFileAgain(ctx context.Context, s *story, c *framework.Cluster) error {
	note := "written at " + time.Now().Format(time.TimeOnly) // an earlier run has left its own
	asked := framework.MakeAcquire(runtimeName, "conversation-3", "notes/main").Spec
	for _, script := range []string{"echo " + note + " | tee /workspace/note", "cat /workspace/note"} {
		err := s.ask("acquire "+asked.Handle+", run `"+script+"` in it, and delete its claim", func() (string, error) {
			claim, pod, err := acquirePod(ctx, c, asked)
			if err != nil {
				return "", err
			}
			out, err := c.Shell(ctx, pod, "/", script)
			if err != nil {
				return "", err
			}
			if strings.TrimSpace(out) != note {
				return "", fmt.Errorf("the file says %q: expected %q", out, note)
			}
			_, err = c.Kubectl(ctx, "delete", "sbclaim", "--namespace", namespace, claim)
			return "pod " + pod.Name + ": " + out, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
