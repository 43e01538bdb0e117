package projects

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

func TestFindNews(t *testing.T) {
	type event struct {
		cause  v1alpha1.PromotionCause
		caller string
	}
	push, own := event{v1alpha1.CausePush, "me"}, event{v1alpha1.CauseApproval, "me"}
	foreign := event{v1alpha1.CauseApproval, "another"}
	for name, tt := range map[string]struct {
		events       []event
		seen, pushed string
		want         news
	}{
		"a new project":            {nil, "", "", news{}},
		"nothing since":            {[]event{push, own}, "2", "", news{latest: 2}},
		"the push just recorded":   {[]event{push}, "0", "v1", news{latest: 1}},
		"a push that was not":      {[]event{push}, "0", "", news{latest: 1, differs: true}},
		"an own approval":          {[]event{push, own}, "1", "", news{2, true, true, 2, 1}},
		"one just before the push": {[]event{own, push}, "0", "v2", news{2, true, true, 2, 1}},
		"another's as well":        {[]event{own, foreign}, "0", "", news{2, true, true, 0, 0}},
		"another push as well":     {[]event{own, push}, "0", "", news{2, true, true, 0, 0}},
		"the state was lost":       {[]event{push, own}, "", "", news{latest: 2, differs: true}},
	} {
		versions := make([]v1alpha1.ProjectVersion, len(tt.events))
		for i, e := range tt.events {
			versions[i].Name = fmt.Sprint("v", i+1)
			versions[i].Spec = v1alpha1.ProjectVersionSpec{Number: int64(i + 1), Cause: e.cause, Caller: e.caller}
			versions[i].Status = v1alpha1.ProjectVersionStatus{Phase: v1alpha1.PromotionCompleted, Added: 2, Removed: 1}
		}
		assert.Equal(t, tt.want, findNews(versions, tt.seen, tt.pushed, "me"), name)
	}
}

func TestNews_ManyApprovedAdditions_ExplainNoRemoval(t *testing.T) {
	added, removed := task.Change{Action: task.ActionAdded}, task.Change{Action: task.ActionRemoved}
	assert.True(t, news{}.explains(nil))
	assert.False(t, news{}.explains([]task.Change{added}))
	assert.False(t, news{written: 20}.explains([]task.Change{removed}))
	assert.True(t, news{written: 1, removed: 1}.explains([]task.Change{added, removed}))
}
