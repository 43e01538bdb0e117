// Package leadership elects the replica that runs the controllers, by a Lease, and prevents writes of the controllers on all other replicas. It does
// not know what the controllers do.
package leadership

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/kubernetes/scheme"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/client-go/tools/record"
	"k8s.io/klog/v2"
)

const (
	// LeaseName is the Lease of the replica that runs the controllers.
	LeaseName = "sandbox-apiserver"

	// The defaults of Kubernetes' own components.
	defaultLeaseDuration = 15 * time.Second
	defaultRenewDeadline = 10 * time.Second
	defaultRetryPeriod   = 2 * time.Second
)

// Election configures the leader election. The flags' help describes the fields.
type Election struct {
	Identity                                  string
	LeaseDuration, RenewDeadline, RetryPeriod time.Duration
}

// DefaultElection returns the defaults, without an identity.
func DefaultElection() Election {
	return Election{LeaseDuration: defaultLeaseDuration, RenewDeadline: defaultRenewDeadline, RetryPeriod: defaultRetryPeriod}
}

// AddFlags adds the election's flags.
func (e *Election) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&e.Identity, "lease-identity", e.Identity,
		"Unique identity of this replica in the Lease. A replica that starts with the identity of the Lease's holder becomes the leader immediately. "+
			"Use the pod's name and UID, so that a restarted leader does not have to wait for its own Lease to expire. "+
			"(default: the host's name and a random suffix)")
	fs.DurationVar(&e.LeaseDuration, "leader-elect-lease-duration", e.LeaseDuration, "How long the other replicas wait after the leader's last renewal of the Lease before one of them takes over. Whole seconds.")
	fs.DurationVar(&e.RenewDeadline, "leader-elect-renew-deadline", e.RenewDeadline,
		"How long a leader that cannot renew the Lease keeps leading before it stops writing. Must be shorter than --leader-elect-lease-duration.")
	fs.DurationVar(&e.RetryPeriod, "leader-elect-retry-period", e.RetryPeriod, "How often the leader renews the Lease, and the minimum time between two attempts of another replica to acquire it.")
}

// Complete generates an identity, if none is set.
func (e *Election) Complete() error {
	if e.Identity != "" {
		return nil
	}
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("reading the host's name for the identity of this replica: %w (or set --lease-identity)", err)
	}
	e.Identity = host + "_" + string(uuid.NewUUID())
	return nil
}

// Validate returns all errors in the election's options.
func (e *Election) Validate() []error {
	var errs []error
	if strings.Contains(e.Identity, "$(") {
		errs = append(errs, fmt.Errorf("--lease-identity is %q: the container lacks these environment variables, so all replicas would have the same identity; set them from the pod's fields", e.Identity))
	}
	if e.LeaseDuration%time.Second != 0 { // the Lease stores whole seconds: the other replicas would wait for less time than the leader assumes
		errs = append(errs, fmt.Errorf("--leader-elect-lease-duration is %s: give whole seconds", e.LeaseDuration))
	}
	if e.LeaseDuration <= e.RenewDeadline {
		errs = append(errs, fmt.Errorf("--leader-elect-lease-duration is %s: it must be longer than --leader-elect-renew-deadline, which is %s", e.LeaseDuration, e.RenewDeadline))
	}
	if least := time.Duration(leaderelection.JitterFactor * float64(e.RetryPeriod)); e.RenewDeadline <= least {
		errs = append(errs, fmt.Errorf("--leader-elect-renew-deadline is %s: it must be longer than %s, which is %.1f times --leader-elect-retry-period", e.RenewDeadline, least, leaderelection.JitterFactor))
	}
	if e.RetryPeriod <= 0 {
		errs = append(errs, fmt.Errorf("--leader-elect-retry-period is %s: it must be positive", e.RetryPeriod))
	}
	return errs
}

// hostTimeout is how long the host may leave requests about the Lease unanswered before a replica that does not lead considers it unreachable. The
// time between two of these requests is added.
func (e *Election) hostTimeout() time.Duration {
	return e.RenewDeadline + time.Duration((1+leaderelection.JitterFactor)*float64(e.RetryPeriod))
}

// Candidate is this replica in the leader election. It has one term after another.
type Candidate struct {
	Election
	namespace string
	leases    coordinationv1client.LeasesGetter
	events    resourcelock.EventRecorder // not fenced by a term, because the Event about the end of a term comes after it
}

// NewCandidate creates the client of the Lease, which is in this namespace of the host cluster. The returned function stops the candidate's Events.
func NewCandidate(ctx context.Context, host *rest.Config, namespace string, election Election) (*Candidate, func(), error) {
	config := rest.AddUserAgent(rest.CopyConfig(host), "leader-election")
	// If one renewal hangs, there must be time for another.
	config.Timeout = max(time.Second, election.RenewDeadline/2)
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, nil, fmt.Errorf("creating the Lease's transport: %w", err)
	}
	leases, err := coordinationv1client.NewForConfigAndClient(config, client)
	if err != nil {
		return nil, nil, fmt.Errorf("creating the Lease's client: %w", err)
	}
	core, err := corev1client.NewForConfigAndClient(config, client)
	if err != nil {
		return nil, nil, fmt.Errorf("creating the client of the Lease's Events: %w", err)
	}
	broadcaster := record.NewBroadcaster(record.WithContext(context.WithoutCancel(ctx)))
	broadcaster.StartRecordingToSink(&corev1client.EventSinkImpl{Interface: core.Events("")})
	events := broadcaster.NewRecorder(scheme.Scheme, corev1.EventSource{Component: LeaseName}).WithLogger(klog.FromContext(ctx))
	return &Candidate{Election: election, namespace: namespace, leases: leases, events: events}, broadcaster.Shutdown, nil
}

// Lock returns the Lease for the leader election of one term.
func (c *Candidate) Lock(t *Term) resourcelock.Interface {
	return &termLock{term: t, leaseDuration: c.LeaseDuration, lease: &resourcelock.LeaseLock{
		LeaseMeta:  metav1.ObjectMeta{Namespace: c.namespace, Name: LeaseName},
		Client:     c.leases,
		LockConfig: resourcelock.ResourceLockConfig{Identity: c.Identity, EventRecorder: c.events},
	}}
}
