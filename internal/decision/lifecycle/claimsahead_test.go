package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestClaimsAhead_CountsOnlyThoseThatKeepTheirCapacity(t *testing.T) {
	askedAt := func(second int64, verdict Verdict, sandbox string, stop *v1alpha1.Stop) *v1alpha1.SandboxClaim {
		at := metav1.NewMicroTime(time.Unix(second, 0))
		claim := &v1alpha1.SandboxClaim{Status: v1alpha1.SandboxClaimStatus{QueuedAt: &at, SandboxName: sandbox, Stop: stop}}
		SetStatus(claim, verdict, at)
		return claim
	}
	full, bound := queued(v1alpha1.ReasonCeilingReached, ""), Verdict{Phase: v1alpha1.PhaseBound}
	own := askedAt(2, full, "", nil)
	own.UID = "own"
	for name, test := range map[string]struct {
		other *v1alpha1.SandboxClaim
		want  int
	}{
		"running":                {askedAt(3, bound, "s", nil), 1},
		"starting":               {askedAt(3, creating(), "s", nil), 1},
		"queued earlier":         {askedAt(1, full, "", nil), 1},
		"queued later":           {askedAt(3, full, "", nil), 0},
		"queued for its session": {askedAt(1, queued(v1alpha1.ReasonSessionLimit, ""), "", nil), 0},
		"killed":                 {askedAt(1, bound, "s", &v1alpha1.Stop{}), 0},
		"being paused":           {askedAt(1, bound, "s", &v1alpha1.Stop{Suspend: true}), 0},
		"paused":                 {askedAt(1, suspended(""), "s", nil), 0},
	} {
		assert.Equal(t, test.want, ClaimsAhead(own, []*v1alpha1.SandboxClaim{own, test.other}), name)
	}
}
