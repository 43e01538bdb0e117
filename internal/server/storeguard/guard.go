package storeguard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/client-go/kubernetes"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
)

const (
	// DefaultInterval is how often the store is checked, and its generation advanced.
	DefaultInterval = 30 * time.Second

	// startTries and startDelay bound how long a server that starts waits for etcd and for the host cluster.
	startTries = 20
	startDelay = 3 * time.Second
	// maxConflicts bounds how often a server that starts retries because other replicas have changed a mark meanwhile.
	maxConflicts = 10
)

// Config says which store to guard.
type Config struct {
	// Etcd and Prefix are where the claims and the mark are.
	Etcd   storagebackend.TransportConfig
	Prefix string
	// Host has the ConfigMap, in Namespace.
	Host      kubernetes.Interface
	Namespace string
	// Accept accepts what etcd holds as the server's store, whatever the ConfigMap says.
	Accept bool
	// Interval is how often the store is checked; 0 is DefaultInterval.
	Interval time.Duration
	Clock    clock.WithTicker
}

// Guard checks the store that the server serves.
type Guard struct {
	acceptedAt time.Time
	etcd       *etcdMark
	host       *hostMark
	clock      clock.WithTicker
	interval   time.Duration
	accept     bool

	// lost is cancelled, with an *Error as its cause, when etcd no longer holds the store.
	lost context.Context
	lose context.CancelCauseFunc

	// advanced is the generation at the last check. The first replica that finds it unchanged at its next check advances it. So it advances once in an
	// interval, however many replicas there are, and no clocks are compared.
	advanced int64

	mu   sync.Mutex
	seen Mark // the latest mark that this replica has read or written
}

// Open checks that etcd holds the server's store, and waits for etcd and the host cluster if they do not answer yet. It returns an *Error if etcd
// holds another store, which must not be served.
func Open(ctx context.Context, cfg Config) (*Guard, error) {
	etcd, err := openEtcd(cfg.Etcd, cfg.Prefix)
	if err != nil {
		return nil, err
	}
	g := &Guard{
		etcd: etcd, host: &hostMark{client: cfg.Host, namespace: cfg.Namespace, clock: cfg.Clock},
		clock: cfg.Clock, interval: cfg.Interval, accept: cfg.Accept,
	}
	if g.interval == 0 {
		g.interval = DefaultInterval
	}
	g.lost, g.lose = context.WithCancelCause(context.Background())
	for try := 1; ; try++ {
		err := g.agree(ctx)
		if err == nil {
			return g, nil
		}
		if try == startTries || final(err) {
			return nil, errors.Join(err, etcd.client.Close())
		}
		klog.FromContext(ctx).Error(err, "Checking the store failed; trying again")
		if await.Timer(ctx, g.clock.After(startDelay)) != nil {
			return nil, errors.Join(ctx.Err(), etcd.client.Close())
		}
	}
}

// final says whether a retry is useless.
func final(err error) bool {
	_, refused := errors.AsType[*Error](err)
	return refused || errors.Is(err, errUnreadable) || apierrors.IsForbidden(err)
}

// agree reads both marks and writes what is missing, until etcd and the ConfigMap agree. If another replica has changed a mark meanwhile, the write
// does nothing, and the marks are read again.
func (g *Guard) agree(ctx context.Context) error {
	for range maxConflicts {
		known, err := g.host.read(ctx)
		if err != nil {
			return err
		}
		now, err := g.etcd.read(ctx)
		if err != nil {
			return err
		}
		switch act, reason := decide(input{etcd: now.mark, configMap: known.mark, accept: g.accept}); act {
		case serve:
			g.opened(ctx, *now.mark)
			return nil
		case create:
			err = g.createMark(ctx, now)
		case record:
			err = g.record(ctx, known, *now.mark)
		case replace:
			err = g.replace(ctx, now, known, reason)
		case refuse:
			refused := g.mismatch(now.mark, *known.mark, reason)
			g.host.recordEvent(ctx, corev1.EventTypeWarning, reason, refused.Error())
			return refused
		}
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("checking the store: other replicas changed its marker %d times during the check", maxConflicts)
}

// opened remembers the mark of the store that the server serves.
func (g *Guard) opened(ctx context.Context, mark Mark) {
	g.seen, g.advanced = mark, mark.Generation
	confirmed.Set(float64(g.clock.Now().Unix()))
	log := klog.FromContext(ctx)
	log.Info("Serving the store", "id", mark.ID, "generation", mark.Generation)
	if mark.AcceptedAt != 0 {
		g.acceptedAt = time.Unix(mark.AcceptedAt, 0)
	}
	if g.accept {
		g.acceptedAt = g.clock.Now().Truncate(time.Second) // the marks do not tell of a store that was set back by less than an interval
		log.Info("Remove --accept-new-store now: with it, a lost store would be accepted as an empty one at the next start")
	}
}

// createMark gives a new store its mark.
func (g *Guard) createMark(ctx context.Context, now inEtcd) error {
	mark := Mark{ID: string(uuid.NewUUID()), Generation: 1}
	done, err := g.etcd.write(ctx, now, mark)
	if done {
		klog.FromContext(ctx).Info("Created the mark of a new store", "id", mark.ID)
	}
	return err
}

// record writes etcd's mark to the ConfigMap.
func (g *Guard) record(ctx context.Context, known inHost, mark Mark) error {
	done, err := g.host.write(ctx, known, mark)
	if done && known.mark == nil {
		klog.FromContext(ctx).Info("Created the ConfigMap of the store", "configMap", g.host.name(), "id", mark.ID)
	}
	return err
}

// replace accepts what etcd holds as the server's store, under a new id.
func (g *Guard) replace(ctx context.Context, now inEtcd, known inHost, reason Reason) error {
	mark := Mark{ID: string(uuid.NewUUID()), Generation: 1, Replaces: known.mark.ID, AcceptedAt: g.clock.Now().Unix()}
	done, err := g.etcd.write(ctx, now, mark)
	if !done {
		return err
	}
	klog.FromContext(ctx).Info("Accepted what etcd holds as the server's store", "id", mark.ID, "replaces", known.mark.ID, "reason", reason)
	g.host.recordEvent(ctx, corev1.EventTypeNormal, ReasonAccepted, fmt.Sprintf(
		"--accept-new-store accepted what etcd holds at %s as the server's store %s. It replaces store %s at generation %d (%s). Remove the flag now.",
		g.etcd.key, mark.ID, known.mark.ID, known.mark.Generation, reason))
	return nil
}

func (g *Guard) mismatch(etcd *Mark, known Mark, reason Reason) *Error {
	return &Error{Reason: reason, Etcd: etcd, Known: known, Key: g.etcd.key, ConfigMap: g.host.name()}
}

// Run checks the store at each interval until ctx ends. It returns an *Error if etcd no longer holds the store. Other errors are logged.
func (g *Guard) Run(ctx context.Context) error {
	defer func() { _ = g.etcd.client.Close() }()
	ticker := g.clock.NewTicker(g.interval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C():
			if err := g.check(ctx); err != nil && ctx.Err() == nil && g.lost.Err() == nil {
				klog.FromContext(ctx).Error(err, "Checking the store failed; trying again")
			}
		case <-g.lost.Done():
			err := context.Cause(g.lost)
			if wrong, ok := errors.AsType[*Error](err); ok {
				g.host.recordEvent(ctx, corev1.EventTypeWarning, wrong.Reason, wrong.Error())
			}
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

// check confirms the store, advances its generation if no replica has done so since the last check, and updates the ConfigMap.
func (g *Guard) check(ctx context.Context) error {
	known, hostErr := g.host.read(ctx)
	now, err := g.confirm(ctx)
	if err := errors.Join(err, hostErr); err != nil {
		return err
	}
	if act, reason := decide(input{etcd: now.mark, configMap: known.mark}); act == refuse {
		err := g.mismatch(now.mark, *known.mark, reason)
		g.lose(err)
		return err
	}
	if now.mark.Generation == g.advanced {
		next := *now.mark
		next.Generation++
		done, err := g.etcd.write(ctx, now, next)
		if err != nil || !done {
			return err
		}
		g.remember(next)
		now.mark = &next
	}
	g.advanced = now.mark.Generation
	if known.mark == nil || *known.mark != *now.mark {
		if err := g.record(ctx, known, *now.mark); err != nil {
			return err
		}
	}
	confirmed.Set(float64(g.clock.Now().Unix()))
	return nil
}

// AcceptedAt returns when a person accepted the store in place of another, or of a later state of itself; the zero time if nobody did. What the store
// says of an older object may not be true: for example, a claim that is missing may have used its sandbox.
func (g *Guard) AcceptedAt() time.Time { return g.acceptedAt }

// Confirm returns an error unless etcd still holds the store that this server serves, and no earlier state of it. It is called before anything is
// deleted because a claim is missing. If etcd holds another store, Run ends too.
func (g *Guard) Confirm(ctx context.Context) error {
	_, err := g.confirm(ctx)
	return err
}

func (g *Guard) confirm(ctx context.Context) (inEtcd, error) {
	if err := context.Cause(g.lost); err != nil {
		return inEtcd{}, err
	}
	known := g.known() // before the read: a concurrent call may advance it
	now, err := g.etcd.read(ctx)
	if err != nil {
		return inEtcd{}, err
	}
	if reason := differs(now.mark, known); reason != "" {
		err := g.mismatch(now.mark, known, reason)
		g.lose(err)
		return inEtcd{}, err
	}
	g.remember(*now.mark)
	return now, nil
}

func (g *Guard) known() Mark {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.seen
}

func (g *Guard) remember(mark Mark) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if mark.Generation > g.seen.Generation {
		g.seen = mark
	}
}
