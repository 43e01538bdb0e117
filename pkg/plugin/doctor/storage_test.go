package doctor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

func TestStorage_ANewEKSCluster_NamesTheMissingDriver(t *testing.T) {
	const advice = "aws-ebs-csi-driver.*ebs.csi.eks.amazonaws.com"
	eks := func(c *cluster) {
		c.class.Annotations = nil
		c.class.Provisioner = "kubernetes.io/aws-ebs"
	}
	named := func(c *cluster) { c.storageClass = "disk" }
	driver := with(&storagev1.CSIDriver{ObjectMeta: metav1.ObjectMeta{Name: "ebs.csi.aws.com"}})
	assert.Regexp(t, advice, examine(t, eks).Check("Storage").Warning)
	assert.Regexp(t, advice, examine(t, all(eks, named)).Check("Storage").Warning)
	assert.Empty(t, examine(t, all(eks, named, driver)).Check("Storage").Warning)
}

func TestTrialVolume_IsRefusedOnlyByItsOwnLastingFailure(t *testing.T) {
	refusal := func(about types.UID, message string) string {
		return trialVolume{uid: "second"}.provisionerRefusal([]corev1.Event{
			{InvolvedObject: corev1.ObjectReference{UID: about}, Type: corev1.EventTypeWarning, Message: message},
		})
	}
	assert.Equal(t, "unsupported access mode", refusal("second", "unsupported access mode."))
	assert.Empty(t, refusal("first", "unsupported access mode."))
	assert.Empty(t, refusal("second", "rpc error: code = DeadlineExceeded"))
}
