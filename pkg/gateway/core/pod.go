package core

import (
	"context"
	"time"
)

// podLifetime is how long after an acquire's answer its pod addresses are used. It is far less than it takes one pod to
// end, and another to start at its IP.
const podLifetime = 250 * time.Millisecond

type podKey struct{}

// endpoint is a port of a pod. useID is empty unless the pod is reusable.
type endpoint struct{ address, useID string }

// WithPod returns a context whose connections to the call's sandbox need no lookup, if its acquire has just made one.
func (c *Call) WithPod(ctx context.Context) context.Context {
	addresses, useID, received := c.status.PodAddresses, c.status.UseID, c.received
	if addresses == nil {
		return ctx
	}
	return context.WithValue(ctx, podKey{}, func(port string) endpoint {
		if c.Clock.Since(received) >= podLifetime {
			return endpoint{}
		}
		return endpoint{addresses[port], useID}
	})
}

// knownEndpoint returns the endpoint of a port by WithPod, or nothing.
func knownEndpoint(ctx context.Context, port string) endpoint {
	if endpointOf, ok := ctx.Value(podKey{}).(func(string) endpoint); ok {
		return endpointOf(port)
	}
	return endpoint{}
}

// IsToolPort reports whether the server has said that the tool server of the call's sandbox listens at this port.
func (c *Call) IsToolPort(port string) bool { return port == c.status.ToolPort }
