package core

import (
	"context"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// podLifetime is how long after an acquire's answer its pod addresses are used. It is far less than it takes one pod to
// end, and another to start at its IP.
const podLifetime = 250 * time.Millisecond

// foundPod is what an acquire's answer says about the pod of a new sandbox. Other answers have the zero value.
type foundPod struct {
	addresses map[string]string
	until     time.Time
	toolPort  string
}

func podOf(status v1alpha1.SandboxAcquireStatus, received time.Time) foundPod {
	return foundPod{addresses: status.PodAddresses, until: received.Add(podLifetime), toolPort: status.ToolPort}
}

type podKey struct{}

// WithPod returns a context whose connections to the call's sandbox need no lookup, if its acquire has just made one.
func (c *Call) WithPod(ctx context.Context) context.Context {
	pod := c.pod
	return context.WithValue(ctx, podKey{}, func(port string) string {
		if !c.Clock.Now().Before(pod.until) {
			return ""
		}
		return pod.addresses[port]
	})
}

// knownAddress returns the address of a port by WithPod, or nothing.
func knownAddress(ctx context.Context, port string) string {
	if addressOf, ok := ctx.Value(podKey{}).(func(string) string); ok {
		return addressOf(port)
	}
	return ""
}

// IsToolPort reports whether the server has said that the tool server of the call's sandbox listens at this port.
func (c *Call) IsToolPort(port string) bool { return port == c.pod.toolPort }
