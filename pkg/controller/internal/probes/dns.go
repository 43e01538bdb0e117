package probes

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/probepod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
)

// DNS finds out whether sandboxes and egress proxies that may reach the resolver get answers.
type DNS struct {
	Runner
	failure atomic.Pointer[string]
}

// Start probes until ctx ends. If the server's own pod has no name server, no other has one, and there is nothing to probe.
func (d *DNS) Start(ctx context.Context) error {
	if d.Network.HasDNS {
		Repeat(ctx, "DNS", d.refresh)
	}
	return nil
}

// Failure returns why names do not resolve, or "" if they do. known is false until the first probe has ended.
func (d *DNS) Failure() (why string, known bool) {
	if failure := d.failure.Load(); failure != nil {
		return *failure, true
	}
	return "", !d.Network.HasDNS
}

func (d *DNS) refresh(ctx context.Context) error {
	server, err := d.PodEndpoint(ctx)
	if err != nil {
		return err
	}
	answer, err := d.Answer(ctx, probepod.DNSProbe(d.ServerNamespace, d.ToolsImage, server, d.Network.Resolver))
	if answer == nil {
		d.failure.CompareAndSwap(nil, new(string)) // sandboxes stop waiting for a finding that may never come
		return err
	}
	var failure string
	if answer.Finding != canary.Resolved {
		failure = fmt.Sprintf("DNS lookups fail in a pod that may reach only the server's --dns-peer (%s): "+
			"if the cluster's DNS works for other pods, add its pods or its address to that flag", answer.Message)
		err = errors.Join(err, errors.New(failure))
	}
	d.failure.Store(&failure)
	return errors.Join(err, d.Publish(ctx, map[string]string{v1alpha1.DNSFailureKey: failure}))
}
