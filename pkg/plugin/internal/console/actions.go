package console

import (
	"errors"
	"fmt"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

var errReplaced = errors.New("nothing was done, because another object has taken this name since the page was shown")

type (
	claimAction   func(*http.Request, *v1alpha1.SandboxClaim) (outcome, error)
	sessionAction func(*http.Request, *v1alpha1.AgentSession) (string, error)
)

// getShown reads the object of a POST, provided that it is still the one that the page showed.
func (c *Console) getShown(r *http.Request, into client.Object) error {
	if err := c.get(r, into); err != nil {
		return err
	}
	if string(into.GetUID()) != r.PostFormValue("uid") {
		return errReplaced
	}
	return nil
}

// onClaim runs an action on a claim. Unless the action leads elsewhere, its result is shown on the claim's page.
func (c *Console) onClaim(do claimAction) action {
	return func(r *http.Request) (outcome, error) {
		claim := &v1alpha1.SandboxClaim{}
		if err := c.getShown(r, claim); err != nil {
			return outcome{path: "/sandboxes"}, err
		}
		result, err := do(r, claim)
		if result.path == "" {
			result.path = pathOf("sandboxes", claim)
		}
		return result, err
	}
}

func (c *Console) onSession(do sessionAction) action {
	return func(r *http.Request) (outcome, error) {
		session := &v1alpha1.AgentSession{}
		if err := c.getShown(r, session); err != nil {
			return outcome{path: "/sessions"}, err
		}
		text, err := do(r, session)
		return outcome{path: pathOf("sessions", session), notice: notice{Text: text}}, err
	}
}

func (c *Console) release(r *http.Request, claim *v1alpha1.SandboxClaim) (outcome, error) {
	body := &v1alpha1.SandboxRelease{Spec: v1alpha1.SandboxReleaseSpec{UID: claim.UID}}
	if _, err := c.Actions.SandboxClaims(claim.Namespace).Release(r.Context(), claim.Name, body, metav1.CreateOptions{}); err != nil {
		return outcome{}, err
	}
	return outcome{path: "/sandboxes", notice: notice{Text: claim.Name + " was released."}}, nil
}

func (c *Console) retry(r *http.Request, claim *v1alpha1.SandboxClaim) (outcome, error) {
	return outcome{notice: notice{Text: "It has a new sandbox."}}, c.Commands.Retry(r.Context(), claim)
}

func (c *Console) suspend(r *http.Request, claim *v1alpha1.SandboxClaim) (outcome, error) {
	body := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{UID: claim.UID, Suspend: true}}
	_, err := c.Actions.SandboxClaims(claim.Namespace).Touch(r.Context(), claim.Name, body, metav1.CreateOptions{})
	return outcome{notice: notice{Text: "The sandbox is being suspended. Its agent's next call resumes it."}}, err
}

func (c *Console) link(r *http.Request, claim *v1alpha1.SandboxClaim) (outcome, error) {
	link, err := c.Commands.Link(r.Context(), claim, r.PostFormValue("port"))
	return outcome{notice: notice{Text: "This link works for an hour, for anybody who has it:", Link: link}}, err
}

func (c *Console) setSuspend(suspend bool) sessionAction {
	return func(r *http.Request, session *v1alpha1.AgentSession) (string, error) {
		patch := fmt.Appendf(nil, `{"metadata": {"uid": %q}, "spec": {"suspend": %t}}`, session.UID, suspend)
		err := c.Objects.Patch(r.Context(), session, client.RawPatch(types.MergePatchType, patch))
		if suspend {
			return "The session is being suspended.", err
		}
		return "The session is being resumed.", err
	}
}

func (c *Console) revoke(r *http.Request, session *v1alpha1.AgentSession) (string, error) {
	revocation := &v1alpha1.AgentRevocation{
		ObjectMeta: metav1.ObjectMeta{Name: "session-" + string(session.UID)},
		Spec: v1alpha1.AgentRevocationSpec{
			Action: v1alpha1.RevocationTerminate, Reason: "revoked in kubectl sandbox ui",
			Match: v1alpha1.RevocationMatch{Namespace: session.Namespace, Session: session.Name},
		},
	}
	err := c.Objects.Create(r.Context(), revocation)
	return "The session was revoked. To allow another session of this name, run: kubectl delete agentrevocation " + revocation.Name, err
}
