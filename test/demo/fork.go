package main

import (
	"context"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// forkNamespace is not the default one, where a second runtime would make kubectl sandbox run ask for --runtime.
const forkNamespace = "fork-demo"

// forkSandbox writes a file, forks the sandbox, and has each of the two add a line of its own.
func forkSandbox(ctx context.Context, s *story, c *framework.Cluster) error {
	const in = " -n " + forkNamespace
	// The demo leaves its sandboxes running, so the namespace may exist.
	if _, err := c.Kubectl(ctx, "delete", "namespace", forkNamespace, "--ignore-not-found"); err != nil {
		return err
	}
	err := askKubectl(ctx, s, c,
		"create namespace "+forkNamespace, "sandbox init --image "+framework.BusyboxImage+" --apply"+in)
	if err != nil {
		return err
	}
	if err := addLine(ctx, s, c, "sandbox run --keep"+in, "", "before the fork"); err != nil {
		return err
	}
	source, err := claimOtherThan(ctx, c, "")
	if err != nil {
		return err
	}
	if err := askKubectl(ctx, s, c, "sandbox fork "+source+in); err != nil {
		return err
	}
	fork, err := claimOtherThan(ctx, c, source)
	if err != nil {
		return err
	}
	if err := addLine(ctx, s, c, "sandbox shell "+fork+in, "before the fork\n", "only in the fork"); err != nil {
		return err
	}
	return addLine(ctx, s, c, "sandbox shell "+source+in, "before the fork\n", "only in the source")
}

// addLine appends a line to a file in the sandbox of a kubectl command, and checks what the file had before.
func addLine(ctx context.Context, s *story, c *framework.Cluster, command, before, line string) error {
	script := "echo " + line + " >>/work/notes; cat /work/notes"
	return s.ask("kubectl "+command+" -- sh -c '"+script+"'", func() (string, error) {
		cmd := kubectlWithPlugin(ctx, c, append(strings.Fields(command), "--", "sh", "-c", script)...)
		var stderr strings.Builder
		cmd.Stderr = &stderr
		notes, err := cmd.Output()
		if err != nil {
			return "", fmt.Errorf("%w\n%s", err, &stderr)
		}
		if want := before + line + "\n"; string(notes) != want {
			return "", fmt.Errorf("the file says %q: expected %q", notes, want)
		}
		return string(notes), nil
	})
}

// claimOtherThan returns the name of a claim in forkNamespace that is not the known one.
func claimOtherThan(ctx context.Context, c *framework.Cluster, known string) (string, error) {
	claims, err := c.Sandbox.SandboxV1alpha1().SandboxClaims(forkNamespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return "", err
	}
	for i := range claims.Items {
		if name := claims.Items[i].Name; name != known {
			return name, nil
		}
	}
	return "", fmt.Errorf("namespace %s has no new claim", forkNamespace)
}
