package scheduling

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

func TestClaimsAhead_CountsOnlyThoseThatKeepTheirCapacity(t *testing.T) {
	askedAt := func(second int64, verdict lifecycle.Verdict, sandbox string, stop *v1alpha1.Stop) *v1alpha1.SandboxClaim {
		at := metav1.NewMicroTime(time.Unix(second, 0))
		claim := &v1alpha1.SandboxClaim{Status: v1alpha1.SandboxClaimStatus{QueuedAt: &at, SandboxName: sandbox, Stop: stop}}
		lifecycle.SetStatus(claim, verdict, at)
		return claim
	}
	full, bound := lifecycle.Queued(v1alpha1.ReasonCeilingReached, ""), lifecycle.Verdict{Phase: v1alpha1.PhaseBound}
	own := askedAt(2, full, "", nil)
	own.UID = "own"
	for name, test := range map[string]struct {
		other *v1alpha1.SandboxClaim
		want  int
	}{
		"running":                {askedAt(3, bound, "s", nil), 1},
		"starting":               {askedAt(3, lifecycle.Creating(), "s", nil), 1},
		"queued earlier":         {askedAt(1, full, "", nil), 1},
		"queued later":           {askedAt(3, full, "", nil), 0},
		"queued for its session": {askedAt(1, lifecycle.Queued(v1alpha1.ReasonSessionLimit, ""), "", nil), 0},
		"killed":                 {askedAt(1, bound, "s", &v1alpha1.Stop{}), 0},
		"being paused":           {askedAt(1, bound, "s", &v1alpha1.Stop{Suspend: true}), 0},
		"paused":                 {askedAt(1, lifecycle.SuspendedVerdict(""), "s", nil), 0},
	} {
		assert.Equal(t, test.want, ClaimsAhead(own, []*v1alpha1.SandboxClaim{own, test.other}), name)
	}
}
