package apiserver

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestWebhookAdvice_NamesTheWebhookInACause(t *testing.T) {
	err := withWebhookAdvice(apierrors.NewInternalError(errors.New(`failed calling webhook "warden": timeout`)))
	cause, _ := apierrors.StatusCause(err, v1alpha1.StatusCauseWebhookFailed)
	assert.Equal(t, "warden", cause.Message)
}
