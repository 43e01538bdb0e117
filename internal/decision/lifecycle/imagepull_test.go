package lifecycle

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

const (
	requestedImage = "registry.example.com/team/app:1"
	notResolved    = `failed to pull and unpack image "IMAGE": failed to resolve reference "IMAGE": `
)

// pulling returns a new claim that has asked for an image, and its Sandbox, whose pod waits with the kubelet's message.
func pulling(message string) (*v1alpha1.SandboxClaim, *v1alpha1.Sandbox) {
	claim := &v1alpha1.SandboxClaim{}
	claim.Spec.Settings = &fixture.Settings{Image: requestedImage}
	s := &v1alpha1.Sandbox{}
	s.Spec.Class.Image = requestedImage
	s.Status.PodName = "pod"
	failsToPull(s, message, 0)
	return claim, s
}

var firstPull = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// failsToPull has the Sandbox's pod wait with the kubelet's message, some time after its first pull.
func failsToPull(s *v1alpha1.Sandbox, message string, after time.Duration) {
	pod := PodObserved{Name: "pod"}
	if message != "" {
		pod.WaitingReason = "ErrImagePull"
		pod.WaitingMessage = strings.ReplaceAll(message, "IMAGE", requestedImage)
	}
	SetAssessment(s, Assess(Observed{Pod: pod}), firstPull.Add(after))
}

func TestFollowFor_Fails_OnlyIfWaitingCannotHelp(t *testing.T) {
	const atOnce, never = time.Duration(0), 2 * time.Hour
	for message, failsAfter := range map[string]time.Duration{
		notResolved + "pull access denied, repository does not exist":                      atOnce,
		notResolved + "unexpected status from HEAD request: 401 Unauthorized":              atOnce,
		`failed to pull and unpack image "IMAGE": no match for platform in manifest`:       atOnce,
		notResolved + "IMAGE: not found":                                                   pullGrace,
		"initializing source docker://IMAGE: reading manifest 1: manifest unknown":         pullGrace,
		notResolved + "dial tcp: lookup registry.example.com: no such host":                pullGrace,
		notResolved + "x509: certificate signed by unknown authority":                      pullGrace,
		notResolved + "http: server gave HTTP response to HTTPS client":                    pullGrace,
		notResolved + "dial tcp: lookup registry.example.com: server misbehaving":          never,
		notResolved + "unexpected status from HEAD request: 429 Too Many Requests":         never,
		notResolved + "401 Unauthorized; the mirror: toomanyrequests: wait":                never,
		notResolved + "403 Forbidden: Quota exceeded":                                      never,
		notResolved + "unexpected status from HEAD request: 503 Service Unavailable":       never,
		`failed to pull and unpack image "IMAGE": content digest sha256:1: not found`:      never,
		`failed to resolve reference "registry.example.com/team/app-tools:1": : not found`: never,
		"IMAGE: (Mirrors also failed: [manifest unknown]): dial tcp: i/o timeout":          never,
		"pull QPS exceeded": never,
	} {
		claim, s := pulling("")
		for _, after := range []time.Duration{0, pullGrace - time.Second, pullGrace, time.Hour} {
			failsToPull(s, message, after)
			verdict := FollowFor(claim, s)
			assert.Equal(t, after >= failsAfter, verdict.Reason == v1alpha1.ReasonImageNotFound, "%s: %s", after, message)
			assert.Equal(t, after >= failsAfter, verdict.Phase == v1alpha1.PhaseFailed, "%s: %s", after, message)
			assert.Contains(t, verdict.Message, strings.ReplaceAll(message, "IMAGE", requestedImage))
		}
	}
}

func TestFollowFor_WithPullSecrets_OnlyADenialGetsTheGrace(t *testing.T) {
	for message, first := range map[string]v1alpha1.Phase{
		notResolved + "pull access denied: authorization failed: no basic auth credentials": v1alpha1.PhasePending,
		`failed to pull and unpack image "IMAGE": no match for platform in manifest`:        v1alpha1.PhaseFailed,
	} {
		claim, s := pulling("")
		s.Spec.Class.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "registry"}}
		failsToPull(s, message, 0)
		assert.Equal(t, first, FollowFor(claim, s).Phase, message)
		failsToPull(s, message, pullGrace)
		assert.Equal(t, v1alpha1.ReasonImageNotFound, FollowFor(claim, s).Reason, message)
	}
}

func TestFollowFor_AnEvidentOutage_RestartsTheGrace(t *testing.T) {
	claim, s := pulling(notResolved + "IMAGE: not found")
	failsToPull(s, notResolved+"503 Service Unavailable", time.Second)
	assert.Zero(t, PullGraceLeft(s, firstPull))
	failsToPull(s, notResolved+"IMAGE: not found", time.Hour)
	assert.Equal(t, v1alpha1.PhasePending, FollowFor(claim, s).Phase)
	assert.Equal(t, pullGrace, PullGraceLeft(s, firstPull.Add(time.Hour)))
}

func TestFollowFor_WaitsForAMissingImage(t *testing.T) {
	for name, change := range map[string]func(*v1alpha1.SandboxClaim){
		"of the class":       func(c *v1alpha1.SandboxClaim) { c.Spec.Settings = nil },
		"after it was Bound": func(c *v1alpha1.SandboxClaim) { c.Status.BoundAt = &metav1.MicroTime{} },
		"of a replacement":   func(c *v1alpha1.SandboxClaim) { c.Status.Replaces = "earlier" },
	} {
		claim, s := pulling(notResolved + "pull access denied")
		change(claim)
		assert.Equal(t, v1alpha1.PhasePending, FollowFor(claim, s).Phase, name)
	}
}

func TestFollowFor_NamesTheImageThatMayBePulled(t *testing.T) {
	assert.Equal(t, "pod pod is not ready yet: its node may still be pulling "+requestedImage, FollowFor(pulling("")).Message)
}
