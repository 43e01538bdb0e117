package lifecycle

import (
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// pullGrace is how long an image must seem to be missing before that is believed. The kubelet makes three attempts in
// this time. It is below the minute after which E2B's SDKs give up without a cause.
const pullGrace = 45 * time.Second

// The kubelet has one reason for every failed pull, so only the words of the container runtime and the registry tell
// whether waiting can help. Each phrase has a space, so no image's name contains it.
var (
	pullMismatches = []string{"no match for platform", "no image found in"}
	// Registries also deny access to a repository that does not exist.
	pullDenials = []string{
		"pull access denied", "access to the resource is denied", "no basic auth credentials", "401 unauthorized",
		"403 forbidden",
	}
	// These are usually a mistake in the name, but may pass. A mirror answers 404 while its upstream is down, and
	// containerd reports that answer instead of the upstream's failure.
	pullMisses = []string{"manifest unknown", "name unknown", "no such host", "x509: ", "http response to https client"}
	// These two take precedence, because one message can have the errors of several mirrors or pull secrets.
	pullRateLimits = []string{"toomanyrequests: ", "too many requests", "rate limit", "rate exceeded", "quota exceeded"}
	pullOutages    = []string{"i/o timeout", "connection refused", "service unavailable", "bad gateway", "failed to copy"}
)

// PullIsRateLimited reports whether the kubelet's message says that a registry limits the rate of pulls.
func PullIsRateLimited(message string) bool { return mentions(message, pullRateLimits...) }

// FollowFor is Follow for a claim's own Sandbox. It keeps the claim waiting for its snapshot. It fails a new claim if
// the image that it has asked for cannot be had. A claim that has run before, or replaces another, waits for its image
// as any other does.
func FollowFor(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) Verdict {
	if awaitsRestore(claim, s) {
		return Pending(v1alpha1.ReasonRestoring, restoringMessage)
	}
	verdict := Follow(s)
	serves := claim.Status.Phase == v1alpha1.PhaseBound && claim.Status.SandboxName == s.Name
	if inForce, whyNot := hostsInForce(claim, s); verdict.Phase == v1alpha1.PhaseBound && !serves && !inForce {
		return Pending(v1alpha1.ReasonWaitingForEgressProxy, HostsUnconfirmed(whyNot).message)
	}
	if SettingsOf(&claim.Spec).Image == "" || claim.Status.BoundAt != nil {
		return verdict
	}
	image := s.Spec.Class.Image
	switch {
	case verdict.Message == notReadyYet(s.Status.PodName): // a pod's status does not show a pull that is under way
		verdict.Message += ": its node may still be pulling " + image
	case verdict.Reason != v1alpha1.ReasonImagePullBackOff, claim.Status.Replaces != "":
	case classifyPullOf(s, verdict.Message) == pullRefused, imageMissing(s).Reason == v1alpha1.ReasonImageNotFound:
		return Failed(v1alpha1.ReasonImageNotFound, verdict.Message)
	}
	return verdict
}

// notePull keeps the condition ImageMissing, whose age tells a mistake from a short outage.
func notePull(s *v1alpha1.Sandbox, assessed Assessment, now time.Time) {
	failsToPull := assessed.Reason == v1alpha1.ReasonImagePullBackOff
	if !failsToPull || classifyPullOf(s, assessed.Message) != pullMissed {
		apimeta.RemoveStatusCondition(&s.Status.Conditions, v1alpha1.ConditionImageMissing)
		return
	}
	reason := v1alpha1.ReasonImagePullBackOff
	if imageMissing(s).Reason != "" && PullGraceLeft(s, now) == 0 {
		reason = v1alpha1.ReasonImageNotFound
	}
	apimeta.SetStatusCondition(&s.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionImageMissing, Status: metav1.ConditionTrue, Reason: reason,
		Message:            "the node does not find or may not pull the image, or does not find or trust its registry",
		ObservedGeneration: s.Generation, LastTransitionTime: metav1.Time{Time: now},
	})
}

func imageMissing(s *v1alpha1.Sandbox) metav1.Condition {
	condition := apimeta.FindStatusCondition(s.Status.Conditions, v1alpha1.ConditionImageMissing)
	return ptr.Deref(condition, metav1.Condition{})
}

// PullGraceLeft returns how much longer a Sandbox's image may be missing before it counts as not found. It is zero if
// the image is not missing.
func PullGraceLeft(s *v1alpha1.Sandbox, now time.Time) time.Duration {
	return max(imageMissing(s).LastTransitionTime.Add(pullGrace).Sub(now), 0)
}

// LacksImage reports whether a pod cannot get an image of this repository, for another cause than an evident outage.
func LacksImage(image string, pod PodObserved) bool {
	failsToPull := temporaryWaiting[pod.WaitingReason] == v1alpha1.ReasonImagePullBackOff
	return terminalWaiting[pod.WaitingReason] == v1alpha1.ReasonErrImageNeverPull ||
		failsToPull && classifyPull(image, pod.WaitingMessage) != pullDelayed
}

type pullFailure int

const (
	pullDelayed pullFailure = iota // waiting may help
	pullMissed                     // waiting briefly may help
	pullRefused
)

// classifyPullOf lets the kubelet repeat a denied pull if the class has pull secrets. A node may read them only once
// the API server's authorizer has seen its pod, and until then the kubelet pulls without them.
func classifyPullOf(s *v1alpha1.Sandbox, message string) pullFailure {
	failure := classifyPull(s.Spec.Class.Image, message)
	mayLackSecrets := len(s.Spec.Class.ImagePullSecrets) > 0 && mentions(message, pullDenials...)
	if failure == pullRefused && mayLackSecrets {
		return pullMissed
	}
	return failure
}

// classifyPull returns what the kubelet's message says about this image. The message can also be about the image of
// the tools.
func classifyPull(image, message string) pullFailure {
	named, err := reference.ParseNormalizedNamed(image)
	// A layer that is not found may be the node's fault.
	unresolved := mentions(message, "failed to resolve") && mentions(message, ": not found")
	switch {
	case err != nil, !mentions(message, named.Name()+":", named.Name()+"@"):
	case PullIsRateLimited(message), mentions(message, pullOutages...):
	case unresolved, mentions(message, pullMisses...):
		return pullMissed
	case mentions(message, pullMismatches...), mentions(message, pullDenials...):
		return pullRefused
	}
	return pullDelayed
}

// mentions reports whether a message contains one of the phrases, in any case.
func mentions(message string, phrases ...string) bool {
	message = strings.ToLower(message)
	return slices.ContainsFunc(phrases, func(phrase string) bool {
		return strings.Contains(message, strings.ToLower(phrase))
	})
}
