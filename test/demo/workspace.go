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
			sandbox, err := c.Caller(namespace).Acquire(ctx, asked)
			if err != nil {
				return "", err
			}
			pods, err := c.PodsOf(ctx, namespace, sandbox.UID)
			if err != nil {
				return "", err
			}
			if len(pods) != 1 {
				return "", fmt.Errorf("claim %s has %d pods: expected one", sandbox.Name, len(pods))
			}
			out, err := c.Shell(ctx, &pods[0], "/", script)
			if err != nil {
				return "", err
			}
			if strings.TrimSpace(out) != note {
				return "", fmt.Errorf("the file says %q: expected %q", out, note)
			}
			_, err = c.Kubectl(ctx, "delete", "sbclaim", "--namespace", namespace, sandbox.Name)
			return "pod " + pods[0].Name + ": " + out, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
