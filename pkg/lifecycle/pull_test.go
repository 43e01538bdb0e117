package lifecycle

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	requestedImage = "registry.example.com/team/app:1"
	notResolved    = `failed to pull and unpack image "IMAGE": failed to resolve reference "IMAGE": `
)

// pulling returns a new claim that has asked for an image, and its Sandbox, whose pod waits with the kubelet's message.
func pulling(message string) (*v1alpha1.SandboxClaim, *v1alpha1.Sandbox) {
	claim := &v1alpha1.SandboxClaim{}
	claim.Spec.Settings = &settings{Image: requestedImage}
	s := &v1alpha1.Sandbox{}
	s.Spec.Class.Image = requestedImage
	s.Status.PodName = "pod"
	pod := PodObserved{Name: "pod"}
	if message != "" {
		pod.WaitingReason = "ErrImagePull"
		pod.WaitingMessage = strings.ReplaceAll(message, "IMAGE", requestedImage)
	}
	SetAssessment(s, Assess(Observed{Pod: pod}), time.Time{})
	return claim, s
}

func TestFollowFor_FailsFast_OnlyIfWaitingCannotHelp(t *testing.T) {
	for message, fails := range map[string]bool{
		notResolved + "IMAGE: not found":                                                   true,
		notResolved + "pull access denied, repository does not exist":                      true,
		notResolved + "unexpected status from HEAD request: 401 Unauthorized":              true,
		"initializing source docker://IMAGE: reading manifest 1: manifest unknown":         true,
		`failed to pull and unpack image "IMAGE": no match for platform in manifest`:       true,
		notResolved + "unexpected status from HEAD request: 429 Too Many Requests":         false,
		notResolved + "401 Unauthorized; the mirror: toomanyrequests: wait":                false,
		notResolved + "403 Forbidden: Quota exceeded":                                      false,
		notResolved + "unexpected status from HEAD request: 503 Service Unavailable":       false,
		notResolved + "dial tcp: lookup registry.example.com: no such host":                false,
		`failed to pull and unpack image "IMAGE": content digest sha256:1: not found`:      false,
		`failed to resolve reference "registry.example.com/team/app-tools:1": : not found`: false,
		"IMAGE: (Mirrors also failed: [manifest unknown]): dial tcp: i/o timeout":          false,
		"pull QPS exceeded": false,
	} {
		verdict := FollowFor(pulling(message))
		assert.Equal(t, fails, verdict.Reason == v1alpha1.ReasonImageNotFound, message)
		assert.Equal(t, fails, verdict.Phase == v1alpha1.PhaseFailed, message)
		assert.Contains(t, verdict.Message, strings.ReplaceAll(message, "IMAGE", requestedImage))
	}
}

func TestFollowFor_WaitsForAMissingImage(t *testing.T) {
	for name, change := range map[string]func(*v1alpha1.SandboxClaim){
		"of the class":       func(c *v1alpha1.SandboxClaim) { c.Spec.Settings = nil },
		"after it was Bound": func(c *v1alpha1.SandboxClaim) { c.Status.BoundAt = &metav1.MicroTime{} },
		"of a replacement":   func(c *v1alpha1.SandboxClaim) { c.Status.Replaces = "earlier" },
	} {
		claim, s := pulling(notResolved + "IMAGE: not found")
		change(claim)
		assert.Equal(t, v1alpha1.PhasePending, FollowFor(claim, s).Phase, name)
	}
}

func TestFollowFor_NamesTheImageThatMayBePulled(t *testing.T) {
	assert.Equal(t, "pod pod is not ready yet: its node may still be pulling "+requestedImage, FollowFor(pulling("")).Message)
}
