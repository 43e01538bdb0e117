package client

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

// hurried is a clock on which every wait is over at once.
type hurried struct{ *clocktesting.FakeClock }

func (hurried) After(time.Duration) <-chan time.Time { return time.After(0) }

func TestWithDiff(t *testing.T) {
	const (
		notYet    = `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 429, "message": "not ready"}`
		ended     = `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 410, "reason": "Expired"}`
		forbidden = `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 403, "reason": "Forbidden", "message": "no right"}`
	)
	for name, tt := range map[string]struct {
		answers     []string
		digest, err string
	}{
		"arrives at the second attempt": {[]string{notYet, `{"digest": "9f"}`}, "9f", ""},
		"never arrives":                 {[]string{notYet, ended}, "", "fetching the diff of preview v2: not ready"},
		"is cut off":                    {[]string{`{"digest": "9f", "files": [`}, "", "unexpected EOF"},
		"is forbidden":                  {[]string{forbidden}, "", "no right"},
		"is of other changes":           {[]string{`{"digest": "00"}`}, "", "preview again"},
	} {
		t.Run(name, func(t *testing.T) {
			answers := tt.answers
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				if strings.HasSuffix(r.URL.Path, "/projectversions/v2/diff") {
					refusal := struct{ Code int }{http.StatusOK}
					_ = json.Unmarshal([]byte(answers[0]), &refusal)
					w.WriteHeader(refusal.Code)
					_, _ = w.Write([]byte(answers[0]))
					answers = answers[1:]
					return
				}
				var body v1alpha1.SandboxSync
				assert.NoError(t, json.NewDecoder(r.Body).Decode(&body))
				assert.True(t, body.Spec.Diff)
				if body.Status = versionIn("Running"); len(answers) == 0 {
					body.Status.Phase, body.Status.Digest = v1alpha1.PromotionCompleted, "9f"
				} else {
					assert.Zero(t, *body.Spec.WaitSeconds, "the preview cannot end before its diff is fetched")
				}
				assert.NoError(t, json.NewEncoder(w).Encode(body))
			}))
			defer server.Close()
			c := New(sandboxv1alpha1.NewForConfigOrDie(&rest.Config{Host: server.URL, QPS: -1}), "ns")
			c.Clock = hurried{clocktesting.NewFakeClock(time.Now())}

			var got diff.Diff
			_, err := c.Sync(t.Context(), "a", v1alpha1.PromotionOptions{Preview: true}, WithDiff(&got))
			assert.Equal(t, tt.digest, got.Digest)
			if tt.err == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tt.err)
			}
		})
	}
}
