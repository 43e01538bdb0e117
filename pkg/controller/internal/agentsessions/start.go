package agentsessions

import (
	"cmp"
	"context"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/lookup"
)

// verifyUser has the host cluster review the ID token that the session names.
func (p *pass) verifyUser(ctx context.Context) error {
	s, ref := p.session, p.session.Spec.UserAssertionRef
	secret, err := p.secrets().Get(ctx, ref.Name, metav1.GetOptions{})
	if err != nil {
		return agentsession.Unavailable(v1alpha1.ReasonAssertionPending, "get", "Secret", s.Namespace, ref.Name, err)
	}
	review := &authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: strings.TrimSpace(string(secret.Data[ref.Key]))}}
	if review.Spec.Token == "" {
		return agentsession.Awaits(v1alpha1.ReasonAssertionPending, "Secret %s has no key %s: put the ID token there", ref.Name, ref.Key)
	}
	if review, err = p.Uncached.AuthenticationV1().TokenReviews().Create(ctx, review, metav1.CreateOptions{}); err != nil {
		return agentsession.Awaits(v1alpha1.ReasonAssertionPending, "the ID token cannot be reviewed now: %v", err)
	}
	if s.Status.Principal, err = agentsession.PrincipalOf(s, review.Status); err != nil {
		return err
	}
	return p.write(ctx) // before a token is minted for that user: the Secret may hold another's at the next try
}

func (p *pass) task(ctx context.Context) (string, error) {
	return agentsession.TaskOf(p.session, func(name string) (*corev1.ConfigMap, error) {
		return p.Uncached.CoreV1().ConfigMaps(p.session.Namespace).Get(ctx, name, metav1.GetOptions{})
	})
}

// start gives a session its Sandbox, once all else is there.
func (p *pass) start(ctx context.Context) (err error) {
	s := p.session
	if _, err := p.task(ctx); err != nil {
		return err
	}
	var fork agentsession.Fork
	if s.Spec.Fork != nil {
		defer lock(p.files, s.Namespace, s.Spec.Fork.SessionName)()
		if fork, err = p.readFork(ctx); err != nil {
			return err
		}
	}
	var storage workspacerules.Storage
	if agentsession.HasWorkspace(s.Status.Run) {
		if storage, err = lookup.EnsureVolume(ctx, p.Clusters, s.Namespace); err != nil {
			return err
		}
	}
	spec, err := p.Setting(s.Namespace, storage).SandboxSpec(s, fork.Sandbox)
	if err != nil {
		return err
	}
	if err := p.giveCredentials(ctx); err != nil {
		return err
	}
	if agentsession.InClaimMode(s) {
		err = p.bindFree(ctx, spec)
	}
	if err == nil && p.Sandbox == nil {
		err = p.createSandbox(ctx, spec)
	}
	if err == nil {
		s.Status.SandboxName = p.Sandbox.Name
	}
	return err
}

func (p *pass) readFork(ctx context.Context) (fork agentsession.Fork, err error) {
	if fork.Source, err = setup.Find[v1alpha1.AgentSession](ctx, p.Own.Live, p.session.Namespace, p.session.Spec.Fork.SessionName); fork.Source != nil {
		fork.Sandbox, err = p.sandboxOf(ctx, fork.Source)
	}
	return fork, cmp.Or(err, fork.Check(p.session))
}

func (p *pass) findForks(ctx context.Context) error {
	var forks v1alpha1.SandboxList
	err := p.Own.List(ctx, &forks, client.InNamespace(p.session.Namespace), client.MatchingFields{byStillToCopy: lifecycle.DirectoryOf(p.Sandbox)}, client.UnsafeDisableDeepCopy)
	p.BeingForked = len(forks.Items) > 0
	return err
}

// pooled lists the Sandboxes that were created for the pools of a session's Agent.
func (r *Reconciler) pooled(ctx context.Context, s *v1alpha1.AgentSession) ([]*v1alpha1.Sandbox, error) {
	var list v1alpha1.SandboxList
	err := r.Own.List(ctx, &list, setup.OfAgent(agentOf(s))...)
	return setup.Pointers(list.Items), err
}

// bindFree binds a free Sandbox, if one is exactly what would be created. None is for a fork, whose files are copied before its pod starts.
func (p *pass) bindFree(ctx context.Context, want *v1alpha1.SandboxSpec) error {
	defer lock(p.free, p.session.Namespace, p.session.AgentName())() // sessions that come together would all choose the same
	pooled, err := p.pooled(ctx, p.session)
	if p.Sandbox = (scheduling.Capacity{Sandboxes: pooled, Now: p.Now, StoreSince: p.Facts.StoreSince}).Fitting(want); p.Sandbox == nil {
		return err
	}
	return p.changeSandbox(ctx, func(spec *v1alpha1.SandboxSpec) { spec.ClaimRef, spec.ShutdownTime = want.ClaimRef, want.ShutdownTime })
}

func (p *pass) createSandbox(ctx context.Context, spec *v1alpha1.SandboxSpec) error {
	box := hostobjects.NewSandbox(p.session.Namespace, p.session.UID, spec)
	err := p.Own.Create(ctx, box)
	if setup.Refused(err) {
		return agentsession.Awaits(v1alpha1.ReasonPodRefused, "%s", lifecycle.NotCreated(err).Message)
	}
	p.Sandbox, p.box = box, box
	return p.written(box, err)
}

func (p *pass) resume(ctx context.Context) error {
	if err := p.giveCredentials(ctx); err != nil {
		return err
	}
	return p.changeSandbox(ctx, func(spec *v1alpha1.SandboxSpec) { spec.OperatingMode = v1alpha1.OperatingRunning })
}
