package explain

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestClaim_WithSettings_ShowsImageSizeAndNetwork(t *testing.T) {
	cpu, memory, disk := resource.MustParse("2"), resource.MustParse("4Gi"), resource.MustParse("10Gi")
	f := facts(v1alpha1.PhaseBound, v1alpha1.ReasonSandboxReady)
	assert.Empty(t, Settings(&f.Claim.Spec))

	f.Claim.Spec.Settings = &v1alpha1.SandboxSettings{Image: "task", CPU: &cpu, Memory: &memory, Disk: &disk, NoNetwork: true}
	chosen := Detail{"Settings", "image=task,cpu=2,memory=4Gi,disk=10Gi,no-network"}
	assert.Contains(t, Claim(f).Details, chosen, "also if the class cannot be read")

	f.Class = &v1alpha1.SandboxClassSpec{Image: "task", FullRoot: true}
	f.Class.Resources.Limits = corev1.ResourceList{"cpu": cpu, "memory": memory, "ephemeral-storage": disk}
	assert.Subset(t, Claim(f).Details, []Detail{
		{"Image", "task"}, {"Size", "cpu 2, memory 4Gi, disk 10Gi"}, {"User", "root, in a sandbox with full root"},
		{"May reach", "nothing, because it was created without network"}, chosen,
	})
}

func TestClaim_FailsForItsSettingsOrFullRoot_SaysWhatToDo(t *testing.T) {
	const (
		failed, pending = v1alpha1.PhaseFailed, v1alpha1.PhasePending
		pull, refused   = v1alpha1.ReasonImagePullBackOff, v1alpha1.ReasonPodRefused
		limited         = "unexpected status: 429 Too Many Requests"
		byPolicy        = "ValidatingAdmissionPolicy 'omnia-sandboxes' with binding 'omnia-sandboxes' denied request"
	)
	asIs := func(*Facts) {}
	fullRoot := func(f *Facts) { f.Class.FullRoot = true }
	asks := func(settings v1alpha1.SandboxSettings) func(*Facts) {
		return func(f *Facts) { f.Claim.Spec.Settings = &settings }
	}
	inEvent := func(f *Facts) { f.Events = []corev1.Event{event("Warning", limited, 1)} }
	for _, tt := range []struct {
		phase           v1alpha1.Phase
		reason, message string
		change          func(*Facts)
		advice          string
	}{
		{failed, v1alpha1.ReasonSettingNotPermitted, "", asIs, "SandboxClass python allows, or widen its allowedSettings"},
		{failed, v1alpha1.ReasonImageNotFound, "", asIs, "new sandbox with the right one.*imagePullSecrets"},
		{failed, v1alpha1.ReasonFullRootNotAllowed, "", fullRoot, "administrator.*\n.*kubectl sandbox retry"},
		{pending, v1alpha1.ReasonFullRootNotAllowed, "", fullRoot, "^Ask an administrator.*fullRoot.$"},
		{failed, v1alpha1.ReasonNoUserNamespace, "", fullRoot, "--full-root-runtime-classes"},
		{failed, v1alpha1.ReasonNoUserNamespace, "", asIs, "^Change the user"},
		{pending, pull, limited, asIs, "^Wait: the registry limits the rate"},
		{pending, pull, "Back-off pulling image", inEvent, "^Wait: the registry limits the rate"},
		{pending, pull, `pulling "example.com/toomanyrequests:1"`, asIs, "^Check the image name"},
		{pending, pull, `pulling "sandbox.omnia/sandbox-tools:v1"`, asIs, "Load and pin it again"},
		{pending, pull, "i/o timeout", asks(v1alpha1.SandboxSettings{Image: "task"}), "^The request chose this image"},
		{
			pending, v1alpha1.ReasonUnschedulable, "", asks(v1alpha1.SandboxSettings{CPU: new(resource.MustParse("4"))}),
			"ask for a smaller sandbox",
		},
		{pending, refused, byPolicy, fullRoot, "older than the server"},
		{pending, refused, byPolicy, asIs, "^Change the quota or the policy"},
		{pending, refused, `violates PodSecurity "restricted:latest"`, fullRoot, "namespace agents .*enforce=baseline$"},
		{pending, refused, "exceeded quota", fullRoot, "^Change the quota or the policy"},
	} {
		f := facts(tt.phase, tt.reason)
		f.Class = &v1alpha1.SandboxClassSpec{}
		f.Claim.Status.Conditions[0].Message = tt.message
		tt.change(&f)
		assert.Regexp(t, tt.advice, Claim(f).Advice, "%s: %s", tt.reason, tt.message)
	}
}
