package plugin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/explain"
)

// sessionPrefix stands before the name of an AgentSession if a claim has the same name.
const sessionPrefix = "ags/"

// claimOrSession finds a claim of this name, or else an AgentSession. A person may have rights on only one of the kinds, and an older server has no sessions.
func (p *plugin) claimOrSession(ctx context.Context, name string) (*v1alpha1.SandboxClaim, *v1alpha1.AgentSession, error) {
	session := &v1alpha1.AgentSession{}
	if name, prefixed := strings.CutPrefix(name, sessionPrefix); prefixed {
		return nil, session, p.get(ctx, name, session)
	}
	claim, err := p.claim(ctx, name)
	if err == nil {
		return claim, nil, nil
	}
	switch ofSession := p.get(ctx, name, session); {
	case ofSession == nil:
		return nil, session, nil
	case apimeta.IsNoMatchError(ofSession):
		return nil, nil, err
	default:
		return nil, nil, errors.Join(err, ofSession)
	}
}

func (p *plugin) claimAndSessionNames(ctx context.Context) ([]string, error) {
	names, err := p.claimNames(ctx)
	var sessions v1alpha1.AgentSessionList
	err = errors.Join(err, p.objects.List(ctx, &sessions, client.InNamespace(p.namespace)))
	for i := range sessions.Items {
		names = append(names, sessions.Items[i].Name)
	}
	return names, err
}

// explanation explains the session if there is one, and else the claim. The error says which facts could not be read.
func (p *plugin) explanation(ctx context.Context, claim *v1alpha1.SandboxClaim, session *v1alpha1.AgentSession) (explain.Explanation, error) {
	if session == nil {
		f, err := p.facts(ctx, claim)
		return explain.Claim(f), err
	}
	f, err := p.sessionFacts(ctx, session)
	return explain.Session(f), err
}

func (p *plugin) sessionFacts(ctx context.Context, session *v1alpha1.AgentSession) (explain.SessionFacts, error) {
	s, err := p.sandboxOf(ctx, session, session.Status.SandboxName)
	f := explain.SessionFacts{Session: session, Sandbox: s, Now: p.clock.Now()}
	if s != nil {
		f.Events, err = p.podEvents(ctx, s)
	}
	return f, err
}

// logOf gives kubectl's arguments for the main container of a claim or a session.
func (p *plugin) logOf(ctx context.Context, name string) ([]string, error) {
	_, session, err := p.claimOrSession(ctx, name)
	if err != nil {
		return nil, err
	}
	if session == nil {
		_, pod, err := p.podOf(ctx, name)
		return []string{inSandbox, pod}, err
	}
	s, err := p.sandboxOf(ctx, session, session.Status.SandboxName)
	if err != nil {
		return nil, err
	}
	if s == nil || s.Suspends() {
		return nil, fmt.Errorf("session %s has no pod. It is %s: see kubectl sandbox why %[1]s -n %[3]s", name, session.Status.Phase, p.namespace)
	}
	return []string{"--container=" + v1alpha1.AgentContainer, s.Status.PodName}, nil
}
