// Package enforcement finds out with short-lived pods when the cluster enforces the NetworkPolicy of a new pod. It never takes a probe that did not work for
// good news.
package enforcement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/component-base/metrics"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/canary"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

const (
	interval = 24 * time.Hour
	// probes is how many pods in a row must be isolated from their start. A plugin that is late may win a race.
	probes = 3
	// A probe that fails, or finds nothing enforced, is tried again after a pause that doubles.
	firstPause, longestPause = 10 * time.Second, 5 * time.Minute
	podTimeout               = 3 * time.Minute
	pollInterval             = 250 * time.Millisecond

	findingKey = "enforcement"
)

var (
	finding = metrics.NewDesc("sandbox_omnia_network_policy_enforcement",
		"1 for when the cluster was found to enforce the NetworkPolicy of a new pod: Immediate, Late, NotEnforced or Unknown.", []string{"finding"}, nil, metrics.ALPHA, "")
	gauges = setup.NewGauges(finding)
)

// Prober probes while its replica is the leader.
type Prober struct {
	setup.Clusters
	// serves is the server's canary at an address.
	serves func(address string) canary.Port
	found  atomic.Value
}

// Add adds a Prober to the manager.
func Add(to setup.Clusters) (*Prober, error) {
	p := &Prober{Clusters: to, serves: canary.At}
	count := func(set setup.SetGauge) { set(finding, 1, string(p.Finding())) }
	return p, errors.Join(to.Manager.Add(p), to.Manager.Add(gauges.CountedBy(count)))
}

// Finding is what is known so far.
func (p *Prober) Finding() canary.Enforcement {
	found, _ := p.found.Load().(canary.Enforcement)
	return cmp.Or(found, canary.Unknown)
}

// Start probes at once and then once a day, until ctx ends.
func (p *Prober) Start(ctx context.Context) error {
	for retry := firstPause; ; {
		pause := interval
		if err := p.refresh(ctx); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "Finding out when the cluster enforces NetworkPolicy", "retryAfter", retry)
			pause, retry = retry, min(2*retry, longestPause)
		} else {
			retry = firstPause
		}
		select {
		case <-time.After(pause): // the machine's clock, as for the pods
		case <-ctx.Done():
			return nil
		}
	}
}

// refresh probes, and publishes the finding. Until then the last one holds, also that of an earlier leader.
func (p *Prober) refresh(ctx context.Context) error {
	published := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: p.ServerNamespace, Name: v1alpha1.NetworkConfigMap}}
	if err := p.Host.Live.Get(ctx, client.ObjectKeyFromObject(published), published); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("reading the last finding: %w", err)
	}
	if p.Network.Await != lifecycle.AwaitAuto {
		return p.publish(ctx, published)
	}
	p.found.Store(canary.Enforcement(published.Data[findingKey]))
	if err := p.publish(ctx, published); err != nil {
		return err
	}
	found, err := p.probe(ctx)
	if err != nil {
		return err
	}
	if found == canary.Immediate && p.Finding() == canary.Late { // a gap may show only while the nodes are busy
		found = canary.Late
	}
	p.found.Store(found)
	klog.FromContext(ctx).Info("Found out when the cluster enforces NetworkPolicy", "finding", found, "meaning", p.Network.Await.Describe(found))
	if found == canary.NotEnforced {
		err = fmt.Errorf("pod %s: %w", hostobjects.ProbeName, canary.ErrReached)
	}
	return errors.Join(err, p.publish(ctx, published))
}

func (p *Prober) publish(ctx context.Context, to *corev1.ConfigMap) (err error) {
	before := to.DeepCopy()
	to.Data = map[string]string{findingKey: string(p.Finding()), v1alpha1.NetworkSummaryKey: p.Network.Await.Describe(p.Finding())}
	switch {
	case to.ResourceVersion == "":
		err = p.Host.Create(ctx, to, client.DisableReadYourWritesConsistency) // ConfigMaps are not cached
	case !maps.Equal(before.Data, to.Data):
		err = p.Host.Patch(ctx, to, client.MergeFrom(before), client.DisableReadYourWritesConsistency)
	}
	if err != nil {
		return fmt.Errorf("publishing the finding: %w", err)
	}
	return nil
}

func (p *Prober) probe(ctx context.Context) (canary.Enforcement, error) {
	server, err := p.PodEndpoint(ctx)
	if err != nil {
		return "", err
	}
	address := net.JoinHostPort(server.IP, strconv.Itoa(hostobjects.ServerCanaryPort))
	served := func(context.Context) (bool, error) { return p.serves(address).Reached(), nil } // not before a replica is ready
	if wait.PollUntilContextTimeout(ctx, pollInterval, time.Minute, true, served) != nil {
		return "", fmt.Errorf("the server's Service accepts no connections at %s", address)
	}
	for range probes {
		if found, err := p.runPod(ctx, server); found != canary.Immediate || err != nil {
			return found, err
		}
	}
	return canary.Immediate, nil
}

// runPod creates a new policy for each pod, as a sandbox has one.
func (p *Prober) runPod(ctx context.Context, server hostobjects.PodEndpoint) (_ canary.Enforcement, err error) {
	policy, pod := hostobjects.ProbePolicy(p.ServerNamespace, server), hostobjects.ProbePod(p.ServerNamespace, p.ToolsImage, server)
	if err := p.remove(ctx); err != nil { // what an earlier leader has left
		return "", err
	}
	defer func() { err = errors.Join(err, p.remove(ctx)) }()
	for _, object := range []client.Object{policy, pod} {
		if err := p.Host.Create(ctx, object); err != nil {
			return "", fmt.Errorf("starting the probe: %w", err)
		}
	}
	var answer *task.Answer
	err = wait.PollUntilContextTimeout(ctx, pollInterval, podTimeout, true, func(ctx context.Context) (ended bool, err error) {
		err = p.Host.Get(ctx, client.ObjectKeyFromObject(pod), pod)
		answer, ended = hostobjects.AnswerOf(pod)
		return ended, err
	})
	switch seen := hostobjects.ObservePod(pod); {
	case answer == nil:
		return "", errors.Join(fmt.Errorf("pod %s has not answered: %s", pod.Name, cmp.Or(seen.Unschedulable, seen.WaitingMessage, seen.LastExit)), err)
	case answer.Finding == string(canary.Unknown):
		return "", fmt.Errorf("pod %s does not reach the server at the port %d, which its NetworkPolicy allows", pod.Name, hostobjects.PodEndpointPort)
	}
	return canary.Enforcement(answer.Finding), nil
}

// remove deletes the probe's pod and policy, and waits until they have gone.
func (p *Prober) remove(ctx context.Context) error {
	for _, object := range []client.Object{&corev1.Pod{}, &networkingv1.NetworkPolicy{}} {
		err := wait.PollUntilContextTimeout(ctx, pollInterval, podTimeout, true, func(ctx context.Context) (bool, error) {
			err := p.Host.Get(ctx, client.ObjectKey{Namespace: p.ServerNamespace, Name: hostobjects.ProbeName}, object)
			if err == nil && object.GetDeletionTimestamp() == nil {
				err = p.Host.Delete(ctx, object, client.Preconditions{UID: ptr.To(object.GetUID())})
			}
			return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
		})
		if err != nil {
			return fmt.Errorf("removing the probe: %w", err)
		}
	}
	return nil
}
