package lifecycle

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/groups"
)

// A group has no object of its own. It consists of the live claims of a session that have settings.group, and its UID
// is a hash of theirs. Each member records that UID when the group is admitted, and ends once the hash differs.

const (
	groupUIDDigits = 26 // of base32: 130 bits
	// A group whose pods do not all fit ends after one to two times groupPatience. The time differs between groups,
	// so that two which block each other do not start over together.
	groupPatience = time.Minute
)

// Group has the members of a session's group that are not ending. Acquire ensures that they all describe the same
// group, and that no two have the same name.
type Group []*v1alpha1.SandboxClaim

// GroupOf selects them from the claims of one runtime and session.
func GroupOf(session []*v1alpha1.SandboxClaim) (g Group) {
	for _, claim := range session {
		if _, live := StateOf(claim); live && claim.Group() != nil {
			g = append(g, claim)
		}
	}
	return g
}

func (g Group) Uid() types.UID {
	var uids []string
	for _, member := range g {
		uids = append(uids, string(member.UID))
	}
	slices.Sort(uids)
	return types.UID(NameDigits(groupUIDDigits, uids...))
}

// Missing returns the members that have no claim, or only one of an earlier group.
func (g Group) Missing(of *v1alpha1.SandboxGroup) (names []string) {
	uid := g.Uid()
	for _, member := range of.Members {
		if !slices.ContainsFunc(g, func(claim *v1alpha1.SandboxClaim) bool {
			return groups.NameOf(claim) == member.Name && cmp.Or(claim.Status.GroupUID, uid) == uid
		}) {
			names = append(names, member.Name)
		}
	}
	return names
}

// Refusal returns why a new claim with settings.group cannot become a member; an empty reason if it can.
func (g Group) Refusal(claim *v1alpha1.SandboxClaim,
	runtime *omniav1alpha1.AgentRuntime) (metav1.StatusReason, string) {
	if why := GroupTooLarge(claim.Group(), runtime); why != "" {
		return v1alpha1.StatusReasonSettingNotPermitted, why
	}
	for _, other := range g {
		if !equality.Semantic.DeepEqual(claim.Group(), other.Group()) || groups.NameOf(claim) == groups.NameOf(other) {
			return v1alpha1.StatusReasonDeclarationMismatch, fmt.Sprintf(
				"session %s already has another group: release that first, or use a new session", claim.Spec.SessionID)
		}
		if why := cmp.Or(mayRelay(claim, other), mayRelay(other, claim)); why != "" {
			return v1alpha1.StatusReasonEgressNotExcluded, why
		}
	}
	return "", ""
}

func mayRelay(relay, isolated *v1alpha1.SandboxClaim) string {
	if !isolated.Spec.Settings.RequireNoEgress || relay.Spec.RequireNoEgress {
		return ""
	}
	return fmt.Sprintf("member %s has settings.requireNoEgress, but member %s could relay for it: "+
		"give every member requireNoEgress or noNetwork", groups.NameOf(isolated), groups.NameOf(relay))
}

// GroupTooLarge returns why a group can never be admitted; empty if it can.
func GroupTooLarge(group *v1alpha1.SandboxGroup, runtime *omniav1alpha1.AgentRuntime) string {
	name, limit := LimitConcurrent, runtime.MaxConcurrent()
	if runtime.MaxPerSession() < limit {
		name, limit = LimitPerSession, runtime.MaxPerSession()
	}
	if len(group.Members) <= int(limit) {
		return ""
	}
	return fmt.Sprintf("settings.group has %d members, but the AgentRuntime's spec.sandbox.%s is %d: "+
		"raise that, or use a smaller group", len(group.Members), name, limit)
}

// blockingReasons are those of a member that may be waiting for what a member of another group holds.
var blockingReasons = []string{
	v1alpha1.ReasonUnschedulable, v1alpha1.ReasonPodRefused, v1alpha1.ReasonWaitingForGPU, v1alpha1.ReasonWaitingForVolume,
}

// Expire is the package's Expire for a claim with settings.group. Its Sandbox may be nil.
func (g Group) Expire(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, runtime *omniav1alpha1.AgentRuntime,
	now time.Time) (Expiry, time.Duration) {
	if _, live := StateOf(claim); !live || claim.Status.GroupUID == "" {
		return Expire(claim, runtime, now)
	}
	if claim.Status.GroupUID != g.Uid() {
		return Expiry{Delete: true, Cause: ExpiredGroup}, 0
	}
	expiry, after := Expire(g.withSharedUse(claim), runtime, now)
	blocked := slices.ContainsFunc(blockingReasons, func(reason string) bool { return isPendingFor(claim, reason) })
	if !blocked || claim.Status.BoundAt != nil || s == nil {
		return expiry, after
	}
	jitter := time.Duration(crc32.ChecksumIEEE([]byte(claim.Status.GroupUID))) * time.Second % groupPatience
	if left := s.CreationTimestamp.Add(groupPatience + jitter).Sub(now); left > 0 {
		return expiry, Sooner(after, left)
	}
	return Expiry{Delete: true, Cause: ExpiredUnfit}, 0
}

// withSharedUse returns a shallow copy of a member's claim, as if each use of another member had been its own too.
func (g Group) withSharedUse(claim *v1alpha1.SandboxClaim) *v1alpha1.SandboxClaim {
	shared := *claim
	own := &shared.Status
	for _, member := range g {
		other := &member.Status
		if own.Phase == v1alpha1.PhaseBound && own.LastUsedAt.Before(other.LastUsedAt) {
			own.LastUsedAt = other.LastUsedAt
		}
		if own.KeepUntil == nil || own.KeepUntil.Before(other.KeepUntil) {
			own.KeepUntil = other.KeepUntil
		}
		if own.EndAt.Before(other.EndAt) { // an acquire postpones only that of its own claim
			own.EndAt = other.EndAt
		}
		if other.ReleaseAt == nil || own.ReleaseAt.Before(other.ReleaseAt) {
			own.ReleaseAt = other.ReleaseAt
		}
	}
	return &shared
}

// MemberNotRunning means that a Sandbox waits for the pod of another member of its group.
func MemberNotRunning(name string, pod PodObserved) Obstacle {
	message := "waiting for the pod of member " + name
	if cause := Assess(Observed{Pod: pod, Starting: true}); cause.Reason != v1alpha1.ReasonCreating {
		message += ": " + cause.Message
	}
	return Obstacle{v1alpha1.ReasonWaitingForGroup, message}
}

// PeersUnreached means that a Sandbox has yet to reach the other members of its networks. The cause may be empty.
func PeersUnreached(cause string) Obstacle {
	message := "connecting to the other members of its group"
	if cause != "" {
		message += ": " + cause + ". If this lasts although they run, check that the network plugin " +
			"supports port ranges (endPort) in NetworkPolicies"
	}
	return Obstacle{v1alpha1.ReasonWaitingForGroup, message}
}
