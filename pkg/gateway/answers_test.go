package gateway

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// reusingWorld has made one call, whose answer may be reused for four seconds.
func reusingWorld(t *testing.T) *world {
	w := newWorld(t, withOurTools)
	w.with(func() { w.exists, w.reusableFor = true, 4 })
	w.succeeds()
	return w
}

func (w *world) succeeds(headers ...string) string {
	w.t.Helper()
	said := w.post("", toolCall("ours"), headers...)
	require.Contains(w.t, said, `"Calls":1`)
	return said
}

func (w *world) reports() int { return strings.Count(w.heard(), `"usedAt"`) }

func (w *world) acquires() int { return strings.Count(w.heard(), "acquire ") - w.reports() }

func TestAnswer_IsNotReused_ForAnotherTokenUserOrRoute(t *testing.T) {
	w := reusingWorld(t)
	w.succeeds("Authorization", "Bearer "+goodToken+"-other")
	w.succeeds(v1alpha1.DelegationHeader, "alice")
	w.succeeds(v1alpha1.DelegationHeader, "bob")
	w.post("?instance=second", toolCall("ours"))
	assert.Equal(t, 5, w.acquires())
}

func TestAnswer_IsNotReused_UnlessTheServerAllowsIt(t *testing.T) {
	w := newWorld(t, withOurTools)
	w.succeeds()
	w.succeeds()
	assert.Equal(t, 2, w.acquires())
}

func TestReleaseAndClose_ReportEarlierCallsFirst(t *testing.T) {
	w := reusingWorld(t)
	w.succeeds()
	assert.Regexp(t, "^204", w.send(http.MethodDelete, conversation, ""))
	assert.Regexp(t, `(?s)"usedAt".*release `, w.heard())
	w.succeeds()
	assert.Equal(t, 2, w.acquires(), "the next call cancels the release itself")

	w.succeeds()
	w.Close()
	assert.Equal(t, 2, w.reports())
}

func TestReusedAnswer_OfALostPod_TheCallAcquiresAndIsTold(t *testing.T) {
	w := reusingWorld(t)
	w.with(func() {
		w.disrupt(v1alpha1.ReasonEvicted)
		w.serves = withOurTools(nil) // the new pod does not know the session
	})
	assert.Contains(t, w.succeeds(), evicted)
	assert.NotContains(t, w.succeeds(), evicted)
}
