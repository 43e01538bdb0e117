package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// waitReachable waits until each named port accepts a connection, or any port if none is named. A Service is routed a moment after its claim is
// Bound.
func (c *Client) waitReachable(ctx context.Context, s *Sandbox, names []string) error {
	ports := slices.Sorted(maps.Keys(s.Addresses))
	for _, name := range names {
		if !slices.Contains(ports, name) {
			return &UnreachableError{Sandbox: s, Err: fmt.Errorf("it has no port %q, only %s", name, strings.Join(ports, ", "))}
		}
	}
	if c.DialTimeout <= 0 || s.gatewayOnly() {
		return nil
	}
	deadline := c.Clock.Now().Add(c.DialTimeout)
	if len(names) == 0 {
		return c.waitAccepting(ctx, s, ports, deadline)
	}
	for _, name := range names {
		if err := c.waitAccepting(ctx, s, []string{name}, deadline); err != nil {
			return err
		}
	}
	return nil
}

// gatewayOnly reports whether the sandbox has no address to dial.
func (s *Sandbox) gatewayOnly() bool {
	for _, address := range s.Addresses {
		return strings.HasPrefix(address, v1alpha1.GatewayOnlyHost+":")
	}
	return false
}

// waitAccepting dials the ports until one accepts a connection or the deadline passes. It dials each port at least once.
func (c *Client) waitAccepting(ctx context.Context, s *Sandbox, ports []string, deadline time.Time) error {
	delay := dialBackoff
	for {
		err := c.dial(ctx, s, ports)
		if err == nil {
			return nil
		}
		if errors.Is(ctx.Err(), context.Canceled) {
			return ctx.Err()
		}
		if ctx.Err() != nil || !c.Clock.Now().Before(deadline) {
			err = fmt.Errorf("it does not accept connections on %s: %w; only pods of namespace %s with the labels %s may connect",
				strings.Join(ports, ", "), err, s.Namespace, v1alpha1.AgentLabels(s.runtime))
			return &UnreachableError{Sandbox: s, Err: err}
		}
		pause := delay.Step()
		klog.FromContext(ctx).V(2).Info("Sandbox accepts no connection yet; dialling again", "ports", ports, "after", pause, "err", err)
		if err := c.wait(ctx, pause); errors.Is(err, context.Canceled) {
			return err
		}
	}
}

// dial returns nil if one of the ports accepts a connection, and otherwise the last port's error.
func (c *Client) dial(ctx context.Context, s *Sandbox, ports []string) error {
	var last error
	for _, port := range ports {
		conn, err := c.Dialer.DialContext(ctx, "tcp", s.Addresses[port])
		if err == nil {
			_ = conn.Close()
			return nil
		}
		last = err
	}
	return last
}
