package workspacerules

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

func TestSweep(t *testing.T) {
	const week = 168 * time.Hour
	type status = v1alpha1.WorkspaceDirectoryStatus
	missed := func(count int32, ago time.Duration) *v1alpha1.SessionMissing {
		return &v1alpha1.SessionMissing{Count: count, LastTime: *fixture.At(-ago)}
	}
	for name, tt := range map[string]struct {
		session SessionState
		status  status
		count   int32
		deleted bool
	}{
		"unknowable, retained: stays":    {SessionUnknowable, status{EndedAt: fixture.At(1 - week)}, 0, false},
		"unknowable for a week: goes":    {SessionUnknowable, status{EndedAt: fixture.At(-week)}, 0, true},
		"unknowable, held lately: stays": {SessionUnknowable, status{EndedAt: fixture.At(-week), HeldAt: fixture.At(1 - week)}, 0, false},
		"held: counted anew":             {SessionHeld, status{EndedAt: fixture.At(-week), Missing: missed(3, week)}, 0, false},
		"no answer: stays":               {SessionUnanswered, status{EndedAt: fixture.At(-week), Missing: missed(3, week)}, 3, false},
		"missing once: stays":            {SessionMissing, status{EndedAt: fixture.At(-week)}, 1, false},
		"missing within the hour: stays": {SessionMissing, status{EndedAt: fixture.At(-week), Missing: missed(2, time.Hour-1)}, 2, false},
		"missing three times: goes":      {SessionMissing, status{EndedAt: fixture.At(1 - week), Missing: missed(2, time.Hour)}, 3, true},
		"doubtful, retained: stays":      {SessionDoubtful, status{EndedAt: fixture.At(1 - week), Missing: missed(3, time.Hour)}, 3, false},
		"doubtful for a week: goes":      {SessionDoubtful, status{EndedAt: fixture.At(-week), Missing: missed(3, time.Hour)}, 3, true},
	} {
		assert.Equal(t, tt.deleted, Sweep{Session: tt.session, Retention: week, Now: fixture.Now}.Decide(&tt.status), name)
		assert.Equal(t, tt.count, ptr.Deref(tt.status.Missing, v1alpha1.SessionMissing{}).Count, name)
	}
}

func TestSweep_AWeekWithoutAnswers_UsesUpNoRetention(t *testing.T) {
	const week = 168 * time.Hour
	status := v1alpha1.WorkspaceDirectoryStatus{EndedAt: fixture.At(-week)}
	assert.False(t, Sweep{Session: SessionUnanswered, Retention: week, Now: fixture.Now}.Decide(&status))
	assert.False(t, Sweep{Session: SessionUnknowable, Retention: week, Now: fixture.Now.Add(time.Hour)}.Decide(&status))
}
