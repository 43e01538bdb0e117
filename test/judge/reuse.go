package judge

import (
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// linger is how long a reused Sandbox may stay free.
const linger = 30 * time.Second

// checkHandover checks that a Sandbox leaves only a claim that has ended, and is free before it gets the next.
func (e *Events) checkHandover(before, now *v1alpha1.Sandbox, revision int64) {
	earlier := e.claims[claimOf(before).Name]
	switch {
	case !e.Reuse, before.Spec.ClaimRef != nil && now.Spec.ClaimRef != nil:
		e.Break(Doubled, now.Name, "Sandbox %s changed its claim", now.Name)
	case now.Spec.ClaimRef != nil:
		e.checkSandbox(now, revision)
	case earlier != nil && earlier.UID == claimOf(before).UID && earlier.Live():
		e.Break(Lost, earlier.Name, "Sandbox %s was taken from a live claim: %s", now.Name, earlier)
	}
}

// checkContainer checks that a container serves one claim, and has the image that this has asked for.
func (e *Events) checkContainer(s *v1alpha1.Sandbox) {
	claim, use := e.all[claimOf(s).UID], s.Status.Use
	if claim == nil || use == nil || s.Status.Phase != v1alpha1.SandboxReady {
		return
	}
	if earlier, found := e.served[use.ContainerID]; found && earlier != claim.UID {
		e.Break(Doubled, s.Name, "a container of Sandbox %s serves a second claim: %s", s.Name, claim)
	}
	e.served[use.ContainerID] = claim.UID
	if asked := claim.Spec.Settings; asked != nil && asked.Image != "" && asked.Image != use.Image {
		e.Break(Wrong, claim.Name, "claim %s asked for %s and has %s", claim.Name, asked.Image, use.Image)
	}
}

// mayStayFree reports whether a Sandbox is clean, and its claim has ended only recently.
func (e *Events) mayStayFree(s *v1alpha1.Sandbox) bool {
	return s.Spec.ClaimRef == nil && s.DeletionTimestamp == nil && s.Status.Phase == v1alpha1.SandboxReady &&
		s.Status.FreedAt != nil && e.Clock.Since(s.Status.FreedAt.Time) < linger
}
