package lifecycle

import (
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// The kubelet has one reason for every failed pull, so only the words of the container runtime and the registry tell
// whether waiting can help. Each phrase has a space, so no image's name contains it.
var (
	// Registries also deny access to a repository that does not exist.
	pullRefusals = []string{
		"manifest unknown", "name unknown", "no match for platform", "no image found in", "pull access denied",
		"access to the resource is denied", "no basic auth credentials", "401 unauthorized", "403 forbidden",
	}
	// These two take precedence, because one message can have the errors of several mirrors or pull secrets.
	pullRateLimits = []string{"toomanyrequests: ", "too many requests", "rate limit", "rate exceeded", "quota exceeded"}
	pullOutages    = []string{"i/o timeout", "connection refused", "service unavailable", "bad gateway", "failed to copy"}
)

// PullIsRateLimited reports whether the kubelet's message says that a registry limits the rate of pulls.
func PullIsRateLimited(message string) bool { return mentions(message, pullRateLimits...) }

// FollowFor is Follow for a claim's own Sandbox. It keeps the claim waiting for its snapshot. It fails a new claim at once
// if the image that it has asked for cannot be had. A claim that has run before, or replaces another, waits for its image
// as any other does.
func FollowFor(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) Verdict {
	if awaitsRestore(claim, s) {
		return pending(v1alpha1.ReasonRestoring, restoringMessage)
	}
	verdict := Follow(s)
	if SettingsOf(&claim.Spec).Image == "" || claim.Status.BoundAt != nil {
		return verdict
	}
	image := s.Spec.Class.Image
	switch {
	case verdict.Message == notReadyYet(s.Status.PodName): // a pod's status does not show a pull that is under way
		verdict.Message += ": its node may still be pulling " + image
	case verdict.Reason == v1alpha1.ReasonImagePullBackOff && claim.Status.Replaces == "" && pullRefused(image, verdict.Message):
		return failed(v1alpha1.ReasonImageNotFound, verdict.Message)
	}
	return verdict
}

// pullRefused reports whether the kubelet's message says that this image does not exist, or may not be pulled. The
// message can also be about the image of the tools.
func pullRefused(image, message string) bool {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return false
	}
	isAboutImage := mentions(message, named.Name()+":", named.Name()+"@")
	isTemporary := PullIsRateLimited(message) || mentions(message, pullOutages...)
	// A layer that is not found may be the node's fault.
	unresolved := mentions(message, "failed to resolve") && mentions(message, ": not found")
	return isAboutImage && !isTemporary && (unresolved || mentions(message, pullRefusals...))
}

// mentions reports whether a message contains one of the phrases, in any case.
func mentions(message string, phrases ...string) bool {
	message = strings.ToLower(message)
	return slices.ContainsFunc(phrases, func(phrase string) bool {
		return strings.Contains(message, strings.ToLower(phrase))
	})
}
