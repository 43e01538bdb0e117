// Package refusal makes this API's own errors: a metav1.Status whose reason is one of v1alpha1's StatusReason
// constants, and whose message says what to do. Errors that Kubernetes has too, such as NotFound or Conflict, are made
// by apimachinery.
package refusal

import (
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

var codes = map[metav1.StatusReason]int32{
	v1alpha1.StatusReasonSandboxesDisabled:    http.StatusForbidden,
	v1alpha1.StatusReasonInvalidConfiguration: http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonMaxPerSession:        http.StatusForbidden,
	v1alpha1.StatusReasonMaxInstances:         http.StatusForbidden,
	v1alpha1.StatusReasonMaxSuspended:         http.StatusForbidden,
	v1alpha1.StatusReasonMaxWaiting:           http.StatusTooManyRequests,
	v1alpha1.StatusReasonUnknownSandbox:       http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonSandboxEnded:         http.StatusGone,
	v1alpha1.StatusReasonDeclarationMismatch:  http.StatusConflict,
	v1alpha1.StatusReasonSandboxFailed:        http.StatusConflict,
	v1alpha1.StatusReasonNotBound:             http.StatusConflict,
	v1alpha1.StatusReasonUnknownPort:          http.StatusNotFound,
	v1alpha1.StatusReasonPortUnreachable:      http.StatusBadGateway,
	v1alpha1.StatusReasonSessionEnded:         http.StatusConflict,

	v1alpha1.StatusReasonSuspended:         http.StatusConflict,
	v1alpha1.StatusReasonNoToolServer:      http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonVariableReserved:  http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonEgressNotExcluded: http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonHostsNotPermitted: http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonHostsNotConfirmed: http.StatusConflict,

	v1alpha1.StatusReasonSettingNotPermitted: http.StatusForbidden,
	v1alpha1.StatusReasonFullRootNotAllowed:  http.StatusForbidden,
	v1alpha1.StatusReasonVolumeNotAllowed:    http.StatusForbidden,
	v1alpha1.StatusReasonImageNotFound:       http.StatusUnprocessableEntity,

	v1alpha1.StatusReasonSnapshotsUnavailable:  http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonMaxSnapshots:          http.StatusForbidden,
	v1alpha1.StatusReasonSnapshotNotFound:      http.StatusNotFound,
	v1alpha1.StatusReasonSnapshotNotRestorable: http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonSuspensionFailed:      http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonResumeFailed:          http.StatusUnprocessableEntity,

	v1alpha1.StatusReasonDelegationRefused:  http.StatusForbidden,
	v1alpha1.StatusReasonUnknownMountRole:   http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonInvalidMountRole:   http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonMountNotGranted:    http.StatusForbidden,
	v1alpha1.StatusReasonMountNotPermitted:  http.StatusForbidden,
	v1alpha1.StatusReasonNoWorkspaceStorage: http.StatusForbidden,
	v1alpha1.StatusReasonMountNotFound:      http.StatusNotFound,
	v1alpha1.StatusReasonInvalidMount:       http.StatusConflict,
	v1alpha1.StatusReasonMaxDirectories:     http.StatusForbidden,

	v1alpha1.StatusReasonConnectionNotFound:         http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonConnectionRequired:         http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonConnectionsConflict:        http.StatusConflict,
	v1alpha1.StatusReasonConnectionVariableReserved: http.StatusConflict,
	v1alpha1.StatusReasonConnectionKindNotAccepted:  http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonNotEnrolled:                http.StatusConflict,
	v1alpha1.StatusReasonUserNotVerified:            http.StatusForbidden,
	v1alpha1.StatusReasonInvalidClass:               http.StatusUnprocessableEntity,

	v1alpha1.StatusReasonEnrolmentInProgress:    http.StatusConflict,
	v1alpha1.StatusReasonEnrolmentNotConfigured: http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonClassNotInteractive:    http.StatusUnprocessableEntity,
	v1alpha1.StatusReasonWorkspaceNotSupported:  http.StatusUnprocessableEntity,

	v1alpha1.StatusReasonNoTargetPath:         http.StatusConflict,
	v1alpha1.StatusReasonNoWorkspace:          http.StatusConflict,
	v1alpha1.StatusReasonEditedInPlace:        http.StatusConflict,
	v1alpha1.StatusReasonSandboxNotReady:      http.StatusConflict,
	v1alpha1.StatusReasonTargetPathNotGranted: http.StatusForbidden,
	v1alpha1.StatusReasonNotUndoable:          http.StatusConflict,
	v1alpha1.StatusReasonNotRetriable:         http.StatusConflict,
	v1alpha1.StatusReasonMaxPromotions:        http.StatusTooManyRequests,

	v1alpha1.StatusReasonProjectProtected:    http.StatusForbidden,
	v1alpha1.StatusReasonMaxProposals:        http.StatusForbidden,
	v1alpha1.StatusReasonApprovalNotRequired: http.StatusConflict,
	v1alpha1.StatusReasonNotPending:          http.StatusConflict,
}

// New makes an error with one of v1alpha1's reasons. claim is the claim's name, or empty.
func New(reason metav1.StatusReason, claim, format string, args ...any) *apierrors.StatusError {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status:  metav1.StatusFailure,
		Code:    codes[reason],
		Reason:  reason,
		Message: fmt.Sprintf(format, args...),
		Details: &metav1.StatusDetails{Group: sandbox.GroupName, Kind: "sandboxclaims", Name: claim},
	}}
}

// IsReason says whether New makes errors with this reason.
func IsReason(reason metav1.StatusReason) bool { return codes[reason] != 0 }

// OtherName refuses the body of an action that has another name than the URL. It may have none.
func OtherName(kind, inBody, inURL string) error {
	if inBody != "" && inBody != inURL {
		return apierrors.NewBadRequest(fmt.Sprintf("metadata.name of the %s is %q, the URL says %q: leave it empty or make it the same", kind, inBody, inURL))
	}
	return nil
}
