package plugin

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

const thousandFiles = "mkdir a; touch $(seq -f a/%g 1000); "

func TestApprove_ChangesThatTheReviewDidNotShow_NeedConsent(t *testing.T) {
	s := newProposal(t, "echo old | tee build.sh >image",
		thousandFiles+`echo new | tee build.sh >new.sh; printf '\0' >image`)
	printed, _ := s.review("")
	assert.True(t, strings.Contains(printed, "M  build.sh\n"), "new files do not crowd out a changed one")
	for _, tt := range []struct{ reviewed, approved, refusal string }{
		{"", "", "did not show 4 of the changes"},
		{"", "--exclude a --exclude image", `(?s)^A  new.sh\n.*did not show 1 .*--accept-unseen`},
		{"", "new.sh", "^A  new.sh\n"},
		{"image", "image", "^M  image .*binary"},
		{"", "build.sh a/1", ""},
		{"new.sh", "new.sh", ""},
		{"", "--accept-unseen", ""},
	} {
		s.did = nil
		_, digest := s.review(tt.reviewed)
		code, out := s.run("approve p --expect " + digest + " " + tt.approved)
		assert.Equal(t, tt.refusal == "", s.calls() != "", "whether it was approved: %q", tt)
		assert.Equal(t, tt.refusal == "", code == 0, out)
		assert.Regexp(t, tt.refusal, strings.ReplaceAll(out, "Running: shop-2\n", ""))
	}
}

func TestApprove_TheProjectHasSinceGainedTheFilesThatHidAChange_ItIsShownInstead(t *testing.T) {
	s := newProposal(t, "", thousandFiles+"echo new >build.sh")
	_, digest := s.review("")
	s.sh("cd shop; " + thousandFiles)
	_, out := s.run("approve p --expect " + digest)
	assert.Regexp(t, `(?s)A  build.sh.*\+new.*nothing was approved`, out)
	assert.Empty(t, s.calls())

	_, digest = s.review("")
	code, out := s.run("approve p --expect " + digest)
	assert.Zero(t, code, out)
	assert.NotEmpty(t, s.calls())
}
