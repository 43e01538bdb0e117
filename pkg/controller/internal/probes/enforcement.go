package probes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/probepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/podroutes"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const (
	// probeCount is how many pods in a row must be isolated from their start. A plugin that is late may win a race.
	probeCount = 3

	findingKey = "enforcement"
)

var (
	finding = metrics.Desc("network_policy_enforcement",
		"1 for when the cluster was found to enforce the NetworkPolicy of a new pod: Immediate, Late, NotEnforced, Bypassed or Unknown.", "finding")
	gauges = setup.NewGauges(finding)
)

// Enforcement probes while its replica is the leader.
type Enforcement struct {
	Runner
	// serves is the server's canary at an address.
	serves func(address string) canary.Port
	found  atomic.Value
}

// AddEnforcement adds a Prober to the manager.
func AddEnforcement(to setup.Clusters) (*Enforcement, error) {
	p := &Enforcement{Runner: Runner{Clusters: to}, serves: canary.At}
	count := func(set setup.SetGauge) { set(finding, 1, string(p.Finding())) }
	return p, errors.Join(to.Manager.Add(p), to.Manager.Add(gauges.CountedBy(count)))
}

// Finding is what is known so far.
func (p *Enforcement) Finding() canary.Enforcement {
	found, _ := p.found.Load().(canary.Enforcement)
	return cmp.Or(found, canary.Unknown)
}

// Start probes at once and then once a day, until ctx ends.
func (p *Enforcement) Start(ctx context.Context) error {
	Repeat(ctx, "NetworkPolicy", p.refresh)
	return nil
}

// refresh probes, and publishes the finding. Until then the last one holds, also that of an earlier leader.
func (p *Enforcement) refresh(ctx context.Context) error {
	if p.Network.Await != lifecycle.AwaitAuto {
		return p.publish(ctx)
	}
	published, err := p.Published(ctx)
	if err != nil {
		return err
	}
	p.found.Store(canary.Enforcement(published[findingKey]))
	if err := p.publish(ctx); err != nil {
		return err
	}
	found, err := p.probe(ctx)
	if err != nil {
		return err
	}
	// A gap may show only while the nodes are busy, so it is remembered. With it, every sandbox checks its routes too.
	if p.Finding() != canary.Late || found == canary.NotEnforced {
		p.found.Store(found)
	}
	klog.FromContext(ctx).Info("Found out when the cluster enforces NetworkPolicy", "finding", p.Finding(),
		"meaning", p.Network.Await.Describe(p.Finding()))
	switch found {
	case canary.NotEnforced:
		err = fmt.Errorf("pod %s: %w", probepod.ProbeName, canary.ErrReached)
	case canary.Bypassed:
		err = fmt.Errorf("pod %s: %w", probepod.ProbeName, podroutes.ErrUnfiltered)
	default:
	}
	return errors.Join(err, p.publish(ctx))
}

func (p *Enforcement) publish(ctx context.Context) error {
	return p.Publish(ctx, map[string]string{findingKey: string(p.Finding()), v1alpha1.NetworkSummaryKey: p.Network.Await.Describe(p.Finding())})
}

func (p *Enforcement) probe(ctx context.Context) (canary.Enforcement, error) {
	server, err := p.PodEndpoint(ctx)
	if err != nil {
		return "", err
	}
	address := net.JoinHostPort(server.IP, strconv.Itoa(hostobjects.ServerCanaryPort))
	served := func(context.Context) (bool, error) { return p.serves(address).Reached(), nil } // not before a replica is ready
	if wait.PollUntilContextTimeout(ctx, PollInterval, time.Minute, true, served) != nil {
		return "", fmt.Errorf("the server's Service accepts no connections at %s", address)
	}
	for range probeCount {
		if found, err := p.runPod(ctx, server); found != canary.Immediate || err != nil {
			return found, err
		}
	}
	return canary.Immediate, nil
}

func (p *Enforcement) runPod(ctx context.Context, server hostobjects.PodEndpoint) (canary.Enforcement, error) {
	answer, err := p.Answer(ctx, probepod.PolicyProbe(p.ServerNamespace, p.ToolsImage, server))
	switch {
	case err != nil:
		return "", err
	case answer.Finding == string(canary.Unknown):
		return "", fmt.Errorf("pod %s does not reach the server at the port %d, which its NetworkPolicy allows", probepod.ProbeName, hostobjects.PodEndpointPort)
	}
	return canary.Enforcement(answer.Finding), nil
}
