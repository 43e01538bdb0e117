package doctor

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestRefusal_AWebhookThatOnlyTheServerCannotCall_CanBeIgnored(t *testing.T) {
	err := apierrors.NewInternalError(errors.New(`failed calling webhook "warden"`))
	assert.NotEqual(t, webhookRemedy, refusalOf(err).Remedy)
	assert.Equal(t, webhookRemedy, refusalOf(fmt.Errorf("%w: --ignore-webhook=warden", err)).Remedy, "format 4")
	err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: v1alpha1.StatusCauseWebhookFailed}}
	assert.Equal(t, webhookRemedy, refusalOf(err).Remedy)
}
