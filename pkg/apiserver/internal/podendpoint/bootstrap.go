package podendpoint

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// bootstrap gives a pod in claim mode its session, once it has one.
func (e *Endpoint) bootstrap(r *http.Request, pod caller) (any, error) {
	wait, err := waitOf(r)
	if err != nil {
		return nil, refusal{http.StatusBadRequest, "the parameter wait must be a number of seconds: " + err.Error()}
	}
	waiting, end := context.WithTimeout(r.Context(), wait)
	defer end()
	for changed := e.waits.join(waiting, pod, end); ; {
		var out *agentapi.Bootstrap
		err := retry.RetryOnConflict(retry.DefaultRetry, func() (err error) {
			out, err = e.deliver(r.Context(), pod, r.URL.Query().Get("renew") == "true")
			return err
		})
		if !errors.Is(err, errNoSession) {
			return out, err
		}
		select {
		case <-changed:
		case <-waiting.Done():
			return nil, nil
		}
	}
}

// deliver records the pod by compare and swap before it gives it anything.
func (e *Endpoint) deliver(ctx context.Context, pod caller, renew bool) (*agentapi.Bootstrap, error) {
	before, facts, err := e.deliverable(ctx, pod)
	if err != nil {
		return nil, err
	}
	s, out := before.DeepCopy(), &agentapi.Bootstrap{Session: agentsession.Describe(before)}
	first := s.Status.Bootstrap == nil || s.Status.Bootstrap.PodUID != pod.uid
	failure := e.fill(ctx, out, s, first, renew)
	if facts.Now = e.Clock.Now(); failure != nil {
		agentsession.SetNoToken(s, v1alpha1.ReasonTokenPending, failure.Error(), facts.Now)
	} else if agentsession.SetTokenReady(s, facts.Now); first {
		agentsession.SetBootstrap(s, pod.name, pod.uid, facts)
	}
	if !equality.Semantic.DeepEqual(&before.Status, &s.Status) {
		_, err = e.Own.SandboxV1alpha1().AgentSessions(s.Namespace).UpdateStatus(ctx, s, metav1.UpdateOptions{})
	}
	return out, cmp.Or(failure, err)
}

// deliverable reads the pod's session and its facts, if the pod may have it now.
func (e *Endpoint) deliverable(ctx context.Context, pod caller) (_ *v1alpha1.AgentSession, facts agentsession.Facts, _ error) {
	s, box, err := e.sessionOf(ctx, pod)
	if err != nil {
		return nil, facts, err
	}
	revocations, err := e.Revocations(ctx)
	facts = agentsession.Facts{Sandbox: box, Exit: box.Status.Exit, Revocations: revocations, StoreSince: e.StoreSince, Now: e.Clock.Now()}
	_, ends := agentsession.End(s, facts)
	switch revocation := agentsession.RevocationOf(s, revocations); {
	case err != nil:
		return nil, facts, err
	case !agentsession.InClaimMode(s):
		return nil, facts, refusal{http.StatusConflict, "already_bootstrapped: in direct mode, the session is in " + agentapi.SessionDir}
	case revocation.Exists():
		return nil, facts, refusal{http.StatusForbidden, "a revocation blocks the session"}
	case ends, !agentsession.MayRun(s, facts.Now), s.Status.Run.Agent.Attested && agentsession.TokenReady(s).Status != metav1.ConditionTrue:
		return nil, facts, errNoSession // the leader is about to stop the pod, or to give it a release
	}
	return s, facts, nil
}

// fill adds the input, and a token or the release. The status describes only a token that was due, because the pod may ask five times a second.
func (e *Endpoint) fill(ctx context.Context, out *agentapi.Bootstrap, s *v1alpha1.AgentSession, first, renew bool) (err error) {
	if first || !renew {
		out.Env = agentsession.Env(s)
		if out.Task, err = agentsession.TaskOf(s, func(name string) (*corev1.ConfigMap, error) {
			return e.Host.CoreV1().ConfigMaps(s.Namespace).Get(ctx, name, metav1.GetOptions{})
		}); err != nil {
			return err
		}
	}
	if s.Status.Run.Agent.Attested {
		out.Release = agentapi.Release{URL: e.Sessions.AttestPodURL, ID: s.Status.Release.ID, Nonce: s.Status.Release.Nonce}
		return nil
	}
	now := e.Clock.Now()
	minted, err := e.Sessions.Broker.Mint(ctx, agentsession.GrantOf(s, e.Sessions.TokenTTL, now))
	if out.Token = minted.Token; err == nil && (first || agentsession.TokenIsDue(s, now.Add(time.Minute))) {
		agentsession.RecordToken(s, minted.Token, minted.KeyID, now)
	}
	return err
}
