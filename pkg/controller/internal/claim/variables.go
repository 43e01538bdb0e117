package claim

import (
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

// resealInterval is how often a claim with variables is checked against the server's keys, whose changes no event reports.
const resealInterval = time.Minute

// reseal encrypts a claim's variables with the newest key, so that older keys can be removed. It returns when to check again; zero if the
// claim has no variables.
func (r *Reconciler) reseal(claim *v1alpha1.SandboxClaim) time.Duration {
	sealed := (*keys.SealedVariables)(claim.Status.Variables)
	if sealed == nil {
		return 0
	}
	if ring := r.Keys(); sealed.KeyID != ring.Newest().ID() {
		// They stay as they are if their key is missing, because it may be restored. An acquire reports that.
		if variables, err := ring.OpenVariables(sealed, claim.Namespace, claim.Name); err == nil {
			claim.Status.Variables = (*v1alpha1.SealedVariables)(ring.SealVariables(variables, claim.Namespace, claim.Name))
		}
	}
	return resealInterval
}
