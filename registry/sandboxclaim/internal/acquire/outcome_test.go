package acquire

import (
	"testing"

	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
)

func TestOutcomesAreAClosedSet(t *testing.T) {
	hookSays := &apierrors.StatusError{ErrStatus: metav1.Status{Code: 403, Reason: "SomethingOfAWebhook"}}
	etcdIsAway := apierrors.NewServerTimeout(sandbox.Resource("sandboxclaims"), "get", 2)
	assert.Equal(t, outcomeError, outcomeOf(t.Context(), nil, hookSays), "a webhook's own word makes no series")
	assert.Equal(t, outcomeError, outcomeOf(t.Context(), nil, etcdIsAway), "not a claim that is ending")
	assert.Equal(t, "DeclarationMismatch",
		outcomeOf(t.Context(), nil, refusal.New(v1alpha1.StatusReasonDeclarationMismatch, "", "")))
}
