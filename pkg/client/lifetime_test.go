package client

import (
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/fake"
)

func TestSuspend_WaitsForTheSnapshot_ThroughAnOutage_AndRequestsItOnce(t *testing.T) {
	failed := refusedWith(http.StatusUnprocessableEntity, v1alpha1.StatusReasonSuspensionFailed)
	for _, outcome := range []error{nil, failed} {
		answers := []error{nil, io.ErrUnexpectedEOF, nil, outcome}
		requests := 0
		set := fake.NewSimpleClientset()
		set.PrependReactor("create", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
			if len(action.(clienttesting.CreateActionImpl).CreateOptions.DryRun) == 0 {
				requests++
			}
			err := answers[0]
			answers = answers[1:]
			return true, &v1alpha1.SandboxTouch{Status: v1alpha1.SandboxTouchStatus{Suspending: len(answers) > 0}}, err
		})
		c := New(set.SandboxV1alpha1(), "ns")
		c.Clock = newJumping()

		err := c.Found("r", &v1alpha1.SandboxInfo{ClaimName: "a"}).Suspend(t.Context())
		assert.Equal(t, outcome, err)
		assert.Empty(t, answers)
		assert.Equal(t, 1, requests)
	}
}
