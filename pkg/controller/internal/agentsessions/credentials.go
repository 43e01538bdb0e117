package agentsessions

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/attest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/broker"
)

const nonceBytes = 32

var errBusy = errors.New("too many calls are waiting for a response")

// calls limits how many workers wait for a service outside the server.
type calls chan struct{}

func (c calls) do(call func() error) error {
	select {
	case c <- struct{}{}:
		defer func() { <-c }()
		return call()
	default:
		return errBusy
	}
}

func (p *pass) secrets() corev1client.SecretInterface {
	return p.Uncached.CoreV1().Secrets(p.session.Namespace)
}

func secretNames(s *v1alpha1.AgentSession) []string {
	sandbox := ownSandboxName(s)
	return []string{sandboxpod.TokenSecretName(sandbox), sandboxpod.InputSecretName(sandbox)}
}

// checkCredentials finds out what has become of those that the session was given. If it cannot, the session goes on as it is.
func (p *pass) checkCredentials(ctx context.Context) {
	s, ready := p.session, agentsession.TokenReady(p.session)
	if ready.Status != metav1.ConditionTrue || p.Sandbox == nil || agentsession.RevocationOf(s, p.Revocations).Exists() {
		return
	}
	p.KeyLost = p.keyLost(s)
	if s.Status.Release != nil && p.Sessions.Attest != nil {
		p.checkRelease(ctx, s.Status.Release, ready.LastTransitionTime.Time)
	}
	if agentsession.InClaimMode(s) || s.Status.Phase == v1alpha1.SessionRunning || v1alpha1.ReadyCondition(p.Sandbox.Status.Conditions).Reason != v1alpha1.ReasonPodNotReady {
		return
	}
	p.requeueIn(maxPoll) // a pod that does not start may lack a Secret, and those are not watched
	for _, name := range secretNames(p.session) {
		if _, err := p.secrets().Get(ctx, name, metav1.GetOptions{}); apierrors.IsNotFound(err) {
			agentsession.SetNoToken(s, v1alpha1.ReasonTokenPending, fmt.Sprintf("Secret %s was deleted", name), p.Now)
		}
	}
}

// renewalPoll is how often the attestation service is asked about a release that it has granted. It may refuse the evidence of each renewal.
const renewalPoll = 3 * time.Minute

// checkRelease asks how the pod's attestation went.
func (p *pass) checkRelease(ctx context.Context, release *v1alpha1.SessionRelease, since time.Time) {
	err := p.brokerCalls.do(func() error {
		released, err := p.Sessions.Attest.Released(ctx, release.ID)
		release.Released = release.Released || released
		return err
	})
	if p.requeueIn(renewalPoll); !release.Released {
		p.poll(since)
	}
	if isRefusal(err) {
		p.Refusal = err
	} else if err != nil {
		klog.FromContext(ctx).Error(err, "Asking how an attestation went")
	}
}

func (r *Reconciler) keyLost(s *v1alpha1.AgentSession) bool {
	return s.Status.Token != nil && agentsession.MintedByLeader(s) && !agentsession.Stops(s) && !r.Sessions.Broker.Knows(s.Status.Token.KeyID)
}

func isRefusal(err error) bool {
	_, refused := errors.AsType[*attest.RefusedError](err)
	return refused
}

// giveCredentials gives the session a token or a release, if it needs one, and sets TokenReady.
func (p *pass) giveCredentials(ctx context.Context) error {
	s := p.session
	if !agentsession.NeedsCredentials(s, p.Facts) {
		return nil
	}
	var err error
	switch {
	case s.Status.Run.Agent.Attested:
		err = p.giveRelease(ctx)
	case agentsession.MintedByLeader(s):
		err = p.giveToken(ctx)
	}
	if obstacle, ok := errors.AsType[*agentsession.Obstacle](err); ok {
		agentsession.SetNoToken(s, v1alpha1.ReasonTokenPending, obstacle.Message, p.Now)
	}
	if err != nil {
		return err
	}
	if agentsession.SetTokenReady(s, p.Now); s.Status.Release == nil {
		return nil
	}
	p.poll(p.Now)
	return p.write(ctx) // before a pod learns of the release: one that is not on record could not be withdrawn
}

// ask calls the broker or the attestation service, and makes an obstacle of what they answer.
func (p *pass) ask(call func() error) error {
	switch err := p.brokerCalls.do(call); {
	case err == nil, errors.Is(err, errBusy):
		return err
	case isRefusal(err):
		return agentsession.NotAttested(err)
	default:
		return agentsession.Awaits(v1alpha1.ReasonTokenPending, "%v", err)
	}
}

func (p *pass) grant() agentapi.Grant {
	return agentsession.GrantOf(p.session, p.Sessions.TokenTTL, p.Now)
}

func (p *pass) giveToken(ctx context.Context) error {
	var minted broker.Minted
	err := p.ask(func() (err error) {
		minted, err = p.Sessions.Broker.Mint(ctx, p.grant())
		return err
	})
	if err == nil {
		err = p.writeSecrets(ctx, agentapi.Bootstrap{Token: minted.Token})
	}
	if err == nil {
		p.KeyLost = false
		agentsession.RecordToken(p.session, minted.Token, minted.KeyID, p.Now)
	}
	return err
}

func (p *pass) giveRelease(ctx context.Context) error {
	s, nonce := p.session, make([]byte, nonceBytes)
	if p.Sessions.Attest == nil {
		return agentsession.NoAttestationService(s.Status.Run)
	}
	if err := p.withdrawRelease(ctx); err != nil {
		return err
	}
	_, _ = rand.Read(nonce) // it never fails
	release := agentapi.Release{URL: p.Sessions.AttestPodURL, Nonce: base64.StdEncoding.EncodeToString(nonce)}
	if err := p.ask(func() (err error) {
		release.ID, err = p.Sessions.Attest.Create(ctx, release.Nonce, p.grant(), s.Status.ExpiresAt.Time)
		return err
	}); err != nil {
		return err
	}
	if s.Status.Release = (&v1alpha1.SessionRelease{ID: release.ID, Nonce: release.Nonce}); agentsession.InClaimMode(s) {
		return nil
	}
	return p.writeSecrets(ctx, agentapi.Bootstrap{Release: release})
}

// withdrawRelease has the attestation service give the pod no more tokens.
func (p *pass) withdrawRelease(ctx context.Context) error {
	if release := p.session.Status.Release; release != nil && p.Sessions.Attest != nil {
		if err := p.ask(func() error { return p.Sessions.Attest.Withdraw(ctx, release.ID) }); err != nil {
			return err
		}
	}
	p.session.Status.Release = nil
	return nil
}

// writeSecrets writes the token's Secret, and that of the input if there is none: a resumed agent gets the task that it began with.
func (p *pass) writeSecrets(ctx context.Context, has agentapi.Bootstrap) error {
	s := p.session
	namespace, err := p.ReadNamespace(ctx, s.Namespace)
	if err != nil {
		return err
	}
	has.Session = agentsession.Describe(s)
	if err := p.writeSecret(ctx, sandboxpod.TokenSecret(s, namespace.GetUID(), has)); err != nil {
		return err
	}
	if p.Sandbox != nil {
		if _, err := p.secrets().Get(ctx, sandboxpod.InputSecretName(p.Sandbox.Name), metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return err
		}
	}
	task, err := p.task(ctx)
	if err != nil && s.Status.Phase != v1alpha1.SessionRunning { // without this Secret, the kubelet would not renew the token of one that runs
		return err
	}
	return p.writeSecret(ctx, sandboxpod.InputSecret(s, namespace.GetUID(), task, agentsession.Env(s)))
}

func (p *pass) writeSecret(ctx context.Context, secret *corev1.Secret) error {
	verb := "get"
	existing, err := p.secrets().Get(ctx, secret.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err), agentsession.DeniedByRBAC(err):
		verb = "create"
		_, err = p.secrets().Create(ctx, secret, metav1.CreateOptions{})
	case err != nil:
	case !hostobjects.HasLabels(secret, existing):
		return agentsession.Awaits(v1alpha1.ReasonTokenPending, "Secret %s exists and does not belong to this session: delete it", secret.Name)
	default:
		verb, existing.Data = "update", secret.Data
		hostobjects.RestoreOwners(secret, existing)
		_, err = p.secrets().Update(ctx, existing, metav1.UpdateOptions{})
	}
	if err != nil {
		return agentsession.Unavailable(v1alpha1.ReasonTokenPending, verb, "Secret", secret.Namespace, secret.Name, err)
	}
	return nil
}
