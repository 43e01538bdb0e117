package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// detailPage shows one claim or agent session.
type detailPage struct {
	row
	Why explain.Explanation
	// Problem names the facts that could not be read.
	Problem  string
	Buttons  []button
	Link     *button
	Timeline []moment
	Panels   []panel
}

// panel is a part of a page that is loaded separately, because it may be slow.
type panel struct{ Heading, Path string }

func keyOf(r *http.Request) client.ObjectKey {
	return client.ObjectKey{Namespace: r.PathValue("namespace"), Name: r.PathValue("name")}
}

// get reads the object that a request's path names.
func (c *Console) get(r *http.Request, into client.Object) error {
	err := c.Objects.Get(r.Context(), keyOf(r), into)
	if apierrors.IsNotFound(err) && !apimeta.IsNoMatchError(err) {
		return fmt.Errorf("%s no longer exists", keyOf(r))
	}
	return err
}

func (c *Console) claimPage(r *http.Request) (view, error) {
	ctx, claim := r.Context(), &v1alpha1.SandboxClaim{}
	v := view{Template: "detail", Title: keyOf(r).Name, Section: "/sandboxes", Follows: keyOf(r).String()}
	if err := c.get(r, claim); err != nil {
		return v, err
	}
	facts, factsErr := c.Commands.ClaimFacts(ctx, claim)
	events, eventsErr := c.eventsOf(ctx, claim)
	versions, _ := c.versions.all(ctx) // The page of projects reports its problem.
	page := &detailPage{
		row: claimRow(claim, c.Clock.Now()), Why: explain.Claim(facts), Problem: describe(errors.Join(factsErr, eventsErr)),
		Timeline: timeline(claimMoments(claim, versions), facts.Events, events),
	}
	page.Panels = []panel{
		{"Resources", page.Path + "/metrics"}, {"What it reached", page.Path + "/reached"},
		{"Processes", page.Path + "/processes"}, {"Log", page.Path + "/log"},
	}
	if claim.DeletionTimestamp == nil && claim.Spec.Enrolment == nil {
		c.addClaimButtons(ctx, page, facts)
	}
	v.Data = page
	return v, nil
}

func (c *Console) addClaimButtons(ctx context.Context, page *detailPage, facts explain.Facts) {
	claim := facts.Claim
	add := func(b button, needed right) {
		b.Path = page.Path + b.Path
		page.Buttons = append(page.Buttons, c.offer(ctx, b, claim, needed))
	}
	bound := claim.Status.Phase == v1alpha1.PhaseBound
	if claim.Spec.TargetPath != "" && (bound || lifecycle.IsSuspended(claim)) {
		add(button{Label: "Review changes", Path: "/review", Busy: busyComparing}, maySync)
	}
	if claim.Status.Phase == v1alpha1.PhaseFailed {
		add(button{Label: "Retry", Path: "/retry", Busy: "Waiting for a new sandbox…"}, mayAcquire)
	}
	promotes := ""
	if claim.Spec.TargetPath != "" {
		promotes = " All its changes are promoted into the project, including files that you left out of a review."
	}
	if bound && facts.CanSuspend() {
		keeps := "Only the files of its workspace are kept."
		if facts.Class.HasSnapshots() {
			keeps = "The files on its disk are kept."
		}
		add(button{Label: "Suspend", Path: "/suspend", Warning: "Its processes end. " + keeps + promotes}, mayTouch)
	}
	ends := "The sandbox ends after its runtime's grace period, unless it is used again."
	add(button{Label: "Release", Path: "/release", Warning: ends + promotes}, mayRelease)
	if bound {
		page.Link = new(c.offer(ctx, button{Label: "Create link", Path: page.Path + "/link"}, claim, mayTouch))
	}
}

func (c *Console) sessionPage(r *http.Request) (view, error) {
	ctx, session := r.Context(), &v1alpha1.AgentSession{}
	v := view{Template: "detail", Title: keyOf(r).Name, Section: "/sessions", Follows: keyOf(r).String()}
	if err := c.get(r, session); err != nil {
		return v, err
	}
	facts, factsErr := c.Commands.SessionFacts(ctx, session)
	events, eventsErr := c.eventsOf(ctx, session)
	page := &detailPage{
		row: sessionRow(session, c.Clock.Now()), Why: explain.Session(facts), Problem: describe(errors.Join(factsErr, eventsErr)),
		Timeline: timeline(sessionMoments(session), facts.Events, events),
	}
	if session.Status.Run != nil {
		page.Why.Details = append(page.Why.Details, explain.Detail{Topic: "May reach", Text: explain.SessionEgress(session)})
	}
	page.Panels = []panel{{"Log", page.Path + "/log"}}
	if !session.Ended() && session.DeletionTimestamp == nil {
		toggle := button{Label: "Suspend", Path: page.Path + "/suspend", Warning: "The agent's processes end. When it is resumed, it starts again."}
		if session.Spec.Suspend {
			toggle = button{Label: "Resume", Path: page.Path + "/resume"}
		}
		revoke := button{Label: "Revoke", Path: page.Path + "/revoke", Warning: "The agent is stopped at once, and its token is revoked. This cannot be undone."}
		page.Buttons = []button{c.offer(ctx, toggle, session, mayPatch), c.offer(ctx, revoke, session, mayRevoke)}
	}
	v.Data = page
	return v, nil
}
