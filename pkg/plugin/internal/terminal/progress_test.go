package terminal

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestProgress(t *testing.T) {
	for width, want := range map[int]string{-1: "one\ntwo lines\n", 6: "\rone  \r\rtwo l\r\r     \r"} {
		var out strings.Builder
		p := Progress{out: &out, width: width}
		for _, text := range []string{"one", "one", "two\nlines", ""} {
			p.Show(text)
		}
		assert.Equal(t, want, out.String())
	}
}

func TestForkProgress_FollowsOneWaitingForkAtATime(t *testing.T) {
	var out strings.Builder
	shown := NewForkProgress(NewProgress(&out), 2)
	waits := func(claim string) v1alpha1.SandboxAcquireStatus {
		return v1alpha1.SandboxAcquireStatus{ClaimName: claim, Phase: "Pending", Reason: "Restoring", Message: claim}
	}
	shown.Update(waits("a"))
	shown.Update(waits("b"))
	shown.Update(v1alpha1.SandboxAcquireStatus{ClaimName: "a", Phase: v1alpha1.PhaseBound})
	shown.Update(waits("b"))
	assert.Equal(t, "Forks ready: 0 of 2. Pending (Restoring): a\nForks ready: 1 of 2\n"+
		"Forks ready: 1 of 2. Pending (Restoring): b\n", out.String())
}
