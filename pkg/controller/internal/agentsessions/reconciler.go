// Package agentsessions carries out what internal/decision/agentsession decides. It admits the sessions of one Agent at a time (queue.go). Then it follows each by itself:
// it starts it (start.go), gives it credentials (credentials.go), and cleans up after it (cleanup.go). It never writes a pod: controller/sandboxes does.
package agentsessions

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/keymutex"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// errAgain says that an object has changed since it was read.
var errAgain = errors.New("changed since it was read")

// maxPoll is the longest pause before something is read again that no event reports.
const maxPoll = 15 * time.Second

// Reconciler reconciles AgentSessions.
type Reconciler struct {
	setup.Clusters
	cacheSync setup.CacheSync
	// files is locked by a session's name, so that it does not resume while its fork gets a Sandbox. free is locked by an Agent's name.
	files, free keymutex.KeyMutex
	// A service that does not answer must leave workers for revocations.
	brokerCalls, usageCalls calls
}

var _ reconcile.Reconciler = &Reconciler{}

func newReconciler(to setup.Clusters) *Reconciler {
	return &Reconciler{Clusters: to, files: keymutex.NewHashed(1024), free: keymutex.NewHashed(1024),
		brokerCalls: make(calls, workers/2), usageCalls: make(calls, workers/4)}
}

// pass is the state of one session's reconcile.
type pass struct {
	*Reconciler
	agentsession.Facts
	// session has the new status, and before the stored one.
	session, before *v1alpha1.AgentSession
	// box is the session's Sandbox, also while that is being deleted. It may belong to the cache.
	box          *v1alpha1.Sandbox
	requeueAfter time.Duration
	// polls says that the requeue is for something that is missing.
	polls bool
}

func (p *pass) requeueIn(delay time.Duration) { p.requeueAfter = setup.Soonest(p.requeueAfter, delay) }

// poll asks again soon for what has only just been missed, and seldom for what has been missing for long.
func (p *pass) poll(since time.Time) {
	p.polls = true
	p.requeueIn(min(max(p.Now.Sub(since)/4, time.Second/2), maxPoll))
}

// Reconcile reconciles one session that was admitted or has ended.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	facts, err := r.sharedFacts(ctx)
	if err != nil {
		return reconcile.Result{}, err
	}
	s, err := setup.Find[v1alpha1.AgentSession](ctx, r.Own, request.Namespace, request.Name)
	if s == nil || agentsession.Waits(s) {
		return reconcile.Result{}, err
	}
	p := &pass{Reconciler: r, Facts: facts, before: s, session: s.DeepCopy()}
	if err = p.findSandbox(ctx); err == nil && !s.Ended() {
		err = p.advance(ctx)
	}
	if err == nil {
		err = p.cleanUp(ctx)
	}
	result, err := resultOf(p.requeueAfter, err)
	if result.Priority = ptr.To(setup.NormalPriority); p.polls { // thousands that miss something must not hold up the others
		result.Priority = ptr.To(setup.LowPriority)
	}
	return result, err
}

func resultOf(requeueAfter time.Duration, err error) (reconcile.Result, error) {
	switch {
	case errors.Is(err, errAgain):
		return reconcile.Result{RequeueAfter: setup.CachePoll}, nil
	case errors.Is(err, errBusy):
		return reconcile.Result{RequeueAfter: wait.Jitter(setup.Soon/2, 1)}, nil
	case err != nil:
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: requeueAfter}, nil
}

// sharedFacts are those that are the same for all sessions.
func (r *Reconciler) sharedFacts(ctx context.Context) (agentsession.Facts, error) {
	if err := r.cacheSync.Wait(ctx, r.Own, &v1alpha1.AgentSession{}, &v1alpha1.Sandbox{}, &v1alpha1.AgentRevocation{}); err != nil {
		return agentsession.Facts{}, err
	}
	revocations, err := r.Revocations(ctx)
	return agentsession.Facts{Revocations: revocations, ReportsUsage: r.Sessions.Usage != nil, StoreSince: r.StoreSince, Now: r.Clock.Now()}, err
}

// findSandbox reads the session's Sandbox, and how its pod has ended. A leader may have died before the status named it.
func (p *pass) findSandbox(ctx context.Context) (err error) {
	s := p.session
	if p.box, err = p.sandboxOf(ctx, s); p.box == nil {
		return err
	}
	if s.Status.SandboxName = p.box.Name; p.box.DeletionTimestamp != nil {
		return nil
	}
	if p.Sandbox, p.Exit = p.box, p.box.Status.Exit; p.Exit != nil || p.box.Suspends() || p.box.Status.PodUID == "" {
		return nil
	}
	return p.findExit(ctx)
}

// findExit looks at the pod itself. After an outage, the Sandbox may not say yet that its agent had ended before an expiry or a suspension.
func (p *pass) findExit(ctx context.Context) error {
	status, ran := &p.box.Status, p.box.Status.Phase == v1alpha1.SandboxReady
	pod, err := setup.Find[corev1.Pod](ctx, p.Host, p.box.Namespace, status.PodName)
	if err == nil && pod == nil && ran { // the cache may lag behind
		pod, err = setup.Find[corev1.Pod](ctx, p.Host.Live, p.box.Namespace, status.PodName)
	}
	if pod != nil && pod.UID != status.PodUID {
		pod = nil
	}
	if ran && (pod == nil || pod.DeletionTimestamp != nil) || pod != nil && podstate.Ended(pod) && !podstate.NeverBegins(pod) {
		p.Exit = podstate.ExitOf(p.box, pod, p.Now)
	}
	return err
}

// sandboxOf reads a session's Sandbox; nil if it has none.
func (r *Reconciler) sandboxOf(ctx context.Context, s *v1alpha1.AgentSession) (*v1alpha1.Sandbox, error) {
	named := s.Status.SandboxName
	box, err := setup.Find[v1alpha1.Sandbox](ctx, r.Own, s.Namespace, cmp.Or(named, ownSandboxName(s)))
	if err == nil && (box == nil || !box.IsFor(s)) && named != "" && !s.Ended() { // a cache that lags behind must not end the session
		box, err = setup.Find[v1alpha1.Sandbox](ctx, r.Own.Live, s.Namespace, named)
	}
	if err != nil || box != nil && box.IsFor(s) {
		return box, err
	}
	if named != "" || s.Status.StartedAt == nil || !agentsession.InClaimMode(s) {
		return nil, nil
	}
	pooled, err := r.pooled(ctx, s)
	if i := slices.IndexFunc(pooled, func(box *v1alpha1.Sandbox) bool { return box.IsFor(s) }); i >= 0 {
		return pooled[i], nil
	}
	return nil, err
}

// ownSandboxName is the name of a Sandbox that is created for the session.
func ownSandboxName(s *v1alpha1.AgentSession) string { return hostobjects.Name(s.AgentName(), s.UID) }

func agentOf(s *v1alpha1.AgentSession) types.NamespacedName {
	return types.NamespacedName{Namespace: s.Namespace, Name: s.AgentName()}
}

// advance takes the steps that are due, and writes the status.
func (p *pass) advance(ctx context.Context) error {
	s := p.session
	if s.Status.Phase == v1alpha1.SessionSuspended && p.Sandbox != nil && p.Sandbox.Spec.Workspace != nil {
		defer lock(p.files, s.Namespace, s.Name)()
		if err := p.findForks(ctx); err != nil {
			return err
		}
	}
	p.checkCredentials(ctx)
	verdict, err := p.takeSteps(ctx)
	if err != nil {
		return err
	}
	agentsession.SetStatus(s, verdict, p.Facts)
	switch revocation := agentsession.RevocationOf(s, p.Revocations); {
	case agentsession.Stops(s):
		agentsession.SetNoToken(s, v1alpha1.ReasonWithdrawn, "the agent does not run", p.Now)
	case revocation.Exists():
		agentsession.SetNoToken(s, v1alpha1.ReasonBlocked, revocation.String(), p.Now)
	}
	if p.Sandbox != nil {
		lifecycle.CopyIsolationTo(&s.Status.Conditions, s.Generation, p.Sandbox)
	}
	if !s.Ended() {
		p.requeueIn(agentsession.Deadline(s, p.Now))
	}
	return p.write(ctx)
}

// takeSteps takes each step at most once, so that a broker whose tokens are due at once costs no endless loop.
func (p *pass) takeSteps(ctx context.Context) (agentsession.Verdict, error) {
	steps := map[agentsession.Step]func(context.Context) error{
		agentsession.StepVerifyUser: p.verifyUser, agentsession.StepStart: p.start, agentsession.StepRenew: p.giveCredentials, agentsession.StepResume: p.resume,
	}
	for {
		verdict, step := agentsession.Next(p.session, p.Facts)
		take := steps[step]
		if delete(steps, step); take == nil {
			if step != agentsession.StepNone {
				p.requeueIn(maxPoll)
			}
			return verdict, nil
		}
		err := take(ctx)
		if obstacle, ok := errors.AsType[*agentsession.Obstacle](err); ok {
			if obstacle.Outcome == nil {
				p.poll(v1alpha1.ReadyCondition(p.session.Status.Conditions).LastTransitionTime.Time)
			}
			return obstacle.Instead(verdict), nil
		} else if err != nil {
			return verdict, err
		}
	}
}

func lock(locks keymutex.KeyMutex, namespace, name string) (unlock func()) {
	key := namespace + "/" + name
	locks.LockKey(key)
	return func() { _ = locks.UnlockKey(key) } // it never fails
}
