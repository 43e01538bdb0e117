package install

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"
)

const (
	// explainAfter is how long the pods may take before the user is told what they are waiting for.
	explainAfter = 30 * time.Second
	// rolloutTimeout outlasts the kubelet's longest pause between two pulls, so a corrected password takes effect.
	rolloutTimeout = 6 * time.Minute
)

// awaitRollout waits for the new pods. A failed pull does not end the wait, because it may be that of an old pod.
func (c *Cluster) awaitRollout(ctx context.Context) error {
	if c.showRollout(ctx, explainAfter) == nil {
		return nil
	}
	pending, err := output(c.kubectl(ctx, "get", "pods", "--namespace="+systemNamespace, "--request-timeout=1m",
		"--field-selector=status.phase=Pending",
		`--output=jsonpath={range .items[*]}{.metadata.name} is pending. {.status..waiting.message}{"\n"}{end}`))
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(pending)) {
		fmt.Fprintln(c.out, printable(line))
	}
	fmt.Fprintf(c.out, "Waiting up to %.0f more minutes. If the nodes need a login to pull, press Ctrl-C, "+
		"export PULL_USER and PULL_PASSWORD, and run make install again\n", rolloutTimeout.Minutes())
	return c.showRollout(ctx, rolloutTimeout)
}

// showRollout does not use kubectl's --timeout, which starts again for each workload.
func (c *Cluster) showRollout(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("its pods are not ready after %s", timeout))
	defer cancel()
	err := c.show(c.kubectl(ctx, "rollout", "status", "statefulsets,deployments", "--namespace="+systemNamespace))
	return cmp.Or(context.Cause(ctx), err)
}
