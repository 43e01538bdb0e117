package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
)

func TestDeprecatedFunctions_KeepTheirResults(t *testing.T) {
	claim := &v1alpha1.SandboxClaim{Spec: v1alpha1.SandboxClaimSpec{Handle: "shell/default"}}
	class := &v1alpha1.SandboxClassSpec{Image: "app", Connections: []v1alpha1.ClassConnection{{Required: true}}}
	spec := SpecFor(claim, class)
	assert.Equal(t, &v1alpha1.SandboxSpec{Sandbox: "shell", Class: *class}, spec)
	assert.False(t, HasEgress(spec))
	assert.True(t, HasEgress(&v1alpha1.SandboxSpec{Egress: &v1alpha1.SandboxEgress{}}))

	version := &v1alpha1.ProjectVersion{Spec: v1alpha1.ProjectVersionSpec{Project: "a", Directory: "sandboxes/b"}}
	assert.Equal(t, task.Promote{Project: "a", Directory: "sandboxes/b"}, PromotionTask(version, task.Limits{}))
	var answer task.Answer
	answer.Added = 1
	ended := time.Unix(1e9, 0)
	SetAnswer(version, answer, nil, ended)
	assert.EqualValues(t, 1, version.Status.Added)
	assert.True(t, ended.Equal(version.Status.EndedAt.Time))
}
