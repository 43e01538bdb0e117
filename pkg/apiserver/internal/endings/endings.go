// Package endings publishes the record of each claim that ends, at least once: first as a log line, then as an Event.
//
// The replica that deletes a claim publishes its record, because only that replica knows the cause. It may die before
// it has done so. The leader therefore follows all deletions in etcd's history, and publishes a record for each claim
// that has no Event. Nothing is written to etcd for this.
package endings

import (
	"context"
	"io"
	"sync"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/jsonlog"
	"github.com/altairalabs/omnia-sandboxes/internal/server/fairqueue"
)

const (
	// Patience is how long the leader leaves the replica that has deleted a claim to create its Event.
	Patience = 30 * time.Second

	component      = "sandbox-apiserver"
	workers        = 4
	requestTimeout = 10 * time.Second
	// maxRetries lets an Event outlast about half an hour of failures.
	maxRetries = 35
	// remembered is how many published claims a replica remembers, and how many records may wait for their Event.
	remembered = 20_000
	// guaranteed is how many records of a namespace may wait although others have filled the queue.
	guaranteed = 100

	// A claim that never had a sandbox costs its namespace nothing, so its Events could fill the cluster's etcd.
	unboundBurst     = 1000
	unboundPerSecond = 1
)

// Publisher publishes records.
type Publisher struct {
	log    *jsonlog.Log
	events corev1client.EventsGetter
	clock  clock.WithTicker

	queue     *fairqueue.Queue[*task]
	published *lru.Cache // by the claim's UID
	mu        sync.Mutex
	unbound   *lru.Cache // of *rate.Limiter, by namespace
}

// task is a record that needs an Event, or may need one.
type task struct {
	accounting.Record
	logged bool
}

// New returns a Publisher, which creates Events while Run runs.
func New(log io.Writer, events corev1client.EventsGetter, clock clock.WithTicker) *Publisher {
	queue := fairqueue.New(fairqueue.Config[*task]{
		NamespaceOf: func(t *task) string { return t.Namespace },
		Backoff:     workqueue.NewTypedItemExponentialFailureRateLimiter[*task](time.Second, time.Minute),
		Clock:       clock,
	})
	return &Publisher{
		log: jsonlog.New(log), events: events, clock: clock, queue: queue,
		published: lru.New(remembered), unbound: lru.New(remembered),
	}
}

// Publish logs a record, and has its Event created in the background.
func (p *Publisher) Publish(record accounting.Record) {
	p.log.Write(record)
	if p.queue.Len() >= remembered && p.queue.LenOf(record.Namespace) >= guaranteed {
		return // the leader finds that the Event is missing
	}
	p.published.Add(record.UID, nil)
	if p.mayHaveEvent(record) {
		p.queue.Add(&task{Record: record, logged: true})
	}
}

// Recover publishes a record for a deleted claim, unless that has an Event after Patience.
func (p *Publisher) Recover(claim *v1alpha1.SandboxClaim) {
	if _, published := p.published.Get(claim.UID); !published {
		p.queue.AddAfter(&task{Record: accounting.Recover(claim)}, Patience)
	}
}

func (p *Publisher) mayHaveEvent(record accounting.Record) bool {
	if !record.BoundAt.IsZero() {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	limiter, found := p.unbound.Get(record.Namespace)
	if !found {
		limiter = rate.NewLimiter(unboundPerSecond, unboundBurst)
		p.unbound.Add(record.Namespace, limiter)
	}
	return limiter.(*rate.Limiter).AllowN(p.clock.Now(), 1)
}

// Run creates Events until ctx ends, and then those that are still queued, for at most requestTimeout.
func (p *Publisher) Run(ctx context.Context) {
	requests, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for p.next(requests) {
			}
		})
	}
	<-ctx.Done()
	p.queue.ShutDown()
	defer time.AfterFunc(requestTimeout, cancel).Stop()
	running.Wait()
}

func (p *Publisher) next(ctx context.Context) bool {
	t, stopped := p.queue.Get()
	if stopped || ctx.Err() != nil {
		return false
	}
	defer p.queue.Done(t)
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := p.carryOut(ctx, t)
	if err != nil && p.queue.NumRequeues(t) < maxRetries {
		p.queue.AddRateLimited(t)
		return true
	}
	if err != nil {
		klog.FromContext(ctx).Error(err, "Recording the end of a claim", "claim", klog.KRef(t.Namespace, t.Claim))
	}
	p.queue.Forget(t)
	return true
}

func (p *Publisher) carryOut(ctx context.Context, t *task) error {
	if !t.logged {
		return p.publishIfMissing(ctx, t.Record)
	}
	event, err := eventOf(t.Record, p.clock.Now())
	if err != nil {
		return err
	}
	_, err = p.events.Events(t.Namespace).Create(ctx, event, metav1.CreateOptions{})
	namespaceEnds := apierrors.IsNotFound(err) || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause)
	if namespaceEnds || apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

func (p *Publisher) publishIfMissing(ctx context.Context, record accounting.Record) error {
	if _, published := p.published.Get(record.UID); published {
		return nil
	}
	// The server may list Events, but not get them.
	byName := metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("metadata.name", eventName(record)).String()}
	found, err := p.events.Events(record.Namespace).List(ctx, byName)
	if err == nil && len(found.Items) == 0 {
		p.Publish(record)
	}
	return err
}

func eventName(record accounting.Record) string { return record.Claim + "." + string(record.UID) }

func eventOf(record accounting.Record, now time.Time) (*corev1.Event, error) {
	text, err := jsonlog.Marshal(record)
	return &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: record.Namespace, Name: eventName(record),
			Labels:      map[string]string{v1alpha1.LabelSession: record.Session},
			Annotations: map[string]string{v1alpha1.AnnotationRecord: string(text)},
		},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: v1alpha1.SandboxClaimKind,
			Namespace: record.Namespace, Name: record.Claim, UID: record.UID,
		},
		Type: corev1.EventTypeNormal, Reason: accounting.EventReason, Message: record.Summary(),
		Source: corev1.EventSource{Component: component}, ReportingController: component,
		FirstTimestamp: metav1.Time{Time: now}, LastTimestamp: metav1.Time{Time: now}, Count: 1,
	}, err
}
