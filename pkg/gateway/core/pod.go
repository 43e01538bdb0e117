package core

import (
	"context"
	"time"
)

// podLifetime is how long after an acquire's answer its pod addresses are used. It is far less than it takes one pod to
// end, and another to start at its IP.
const podLifetime = 250 * time.Millisecond

type podKey struct{}

// WithPod returns a context whose connections to the call's sandbox need no lookup, if its acquire has just made one.
func (c *Call) WithPod(ctx context.Context) context.Context {
	addresses, received := c.status.PodAddresses, c.received
	if addresses == nil {
		return ctx
	}
	return context.WithValue(ctx, podKey{}, func(port string) string {
		if c.Clock.Since(received) >= podLifetime {
			return ""
		}
		return addresses[port]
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
func (c *Call) IsToolPort(port string) bool { return port == c.status.ToolPort }
