// Package buildrules decides about builds: their stages, their cache keys, and the templates that they leave.
package buildrules

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/imageid"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
)

const (
	// BuildRetention is how long a build waits for its recipe, and how long it stays after its end.
	BuildRetention = time.Hour
	// cacheMargin is how long a template must still last to be used again. Its caller then has time to start a sandbox.
	cacheMargin = 5 * time.Minute

	// templateAttempts is how often a snapshot is taken, if a restart of the server or the store interrupts it.
	templateAttempts = 3

	buildSessionPrefix = "omnia-build-"
)

var buildSession = regexp.MustCompile(`^` + buildSessionPrefix + `(.{36})(-\d+){0,3}$`)

// BuildSession returns the session of the sandbox in which a build runs.
func BuildSession(id string) string { return buildSessionPrefix + id }

// BuildOfSession reverses BuildSession and StageSession. It returns nothing for any other session.
func BuildOfSession(session string) string {
	if match := buildSession.FindStringSubmatch(session); match != nil {
		return match[1]
	}
	return ""
}

// BuildToFollow returns a running build that may do the work of this one; nil if there is none.
func BuildToFollow(build *v1alpha1.SandboxBuild, all []*v1alpha1.SandboxBuild) *v1alpha1.SandboxBuild {
	if build.Spec.Recipe.SkipCache {
		return nil
	}
	for _, other := range all {
		runs := other.Status.Phase == v1alpha1.SnapshotRunning && other.Status.Follows == "" && other.Name != build.Name
		if runs && other.Spec.AgentRuntimeUID == build.Spec.AgentRuntimeUID && equality.Semantic.DeepEqual(
			[]any{effectiveSettings(other), essence(other.Spec.Recipe)},
			[]any{effectiveSettings(build), essence(build.Spec.Recipe)}) {
			return other
		}
	}
	return nil
}

// IsFollowed reports whether another build waits for the end of this one.
func IsFollowed(build *v1alpha1.SandboxBuild, all []*v1alpha1.SandboxBuild) bool {
	return slices.ContainsFunc(all, func(other *v1alpha1.SandboxBuild) bool {
		return other.Status.Follows == build.Name && !other.Status.Phase.Ended()
	})
}

// effectiveSettings returns the settings of a build that can affect its result.
func effectiveSettings(build *v1alpha1.SandboxBuild) v1alpha1.SandboxSettings {
	settings := build.Spec.Settings
	settings.Metadata = nil
	return settings
}

// essence returns a recipe without what has no effect on its result.
func essence(recipe *v1alpha1.BuildRecipe) *v1alpha1.BuildRecipe {
	recipe = recipe.DeepCopy()
	recipe.SkipCache = false
	for i := range recipe.Steps {
		recipe.Steps[i].Title = ""
	}
	return recipe
}

// BuildKey returns the key of a build that has got this claim, and a container with this image.
func BuildKey(recipe *v1alpha1.BuildRecipe, claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, imageID string) string {
	imageID = imageid.Normalize(s.Spec.Class.Image, imageID)
	return hashOf(essence(recipe), claim.Spec.Handle, claim.Spec.SnapshotRef, s.Spec.Class, s.Spec.Egress, imageID)
}

func hashOf(parts ...any) string {
	encoded, _ := json.Marshal(parts) // the API's types cannot fail
	return fmt.Sprintf("%x", sha256.Sum256(encoded))
}

// OnlyRenames reports whether a build only gives a snapshot further names, and so needs no sandbox.
func OnlyRenames(build *v1alpha1.SandboxBuild) bool {
	recipe := build.Spec.Recipe
	bare := v1alpha1.BuildRecipe{Sandbox: recipe.Sandbox, Snapshot: recipe.Snapshot, E2B: recipe.E2B}
	return recipe.Snapshot != "" && equality.Semantic.DeepEqual(*essence(recipe), bare) &&
		equality.Semantic.DeepEqual(effectiveSettings(build), v1alpha1.SandboxSettings{})
}

// RenameKey returns the key of a build that OnlyRenames this snapshot.
func RenameKey(source *v1alpha1.SandboxSnapshot) string { return hashOf(source.UID) }

// TemplatePlan is what a build with a key still has to do.
type TemplatePlan struct {
	// SnapshotID is set once all of the build's names have their snapshot.
	SnapshotID string
	// Awaited is a snapshot that is being taken for the first name that has none, and Failure why it cannot get one.
	Awaited *v1alpha1.SandboxSnapshot
	Failure *lifecycle.TransferFailure
	// Otherwise a snapshot with this ID and Name is needed. It is a copy of Original, or without one the steps must run.
	ID, Name string
	Original *v1alpha1.SandboxSnapshot
}

// TemplateFacts are the inputs for a TemplatePlan.
type TemplateFacts struct {
	Build *v1alpha1.SandboxBuild
	// Snapshots are those of its runtime, and Builds those of its namespace.
	Snapshots []*v1alpha1.SandboxSnapshot
	Builds    []*v1alpha1.SandboxBuild
	Now       time.Time
}

// Plan deals with one name after the other.
func (f TemplateFacts) Plan() TemplatePlan {
	names := f.Build.Spec.Names
	if len(names) == 0 {
		names = []string{""}
	}
	current, _ := snapshotrules.SplitSuperseded(f.Snapshots)
	first := f.planName(names[0], current)
	for _, name := range names[1:] {
		if plan := f.planName(name, current); first.SnapshotID != "" && plan.SnapshotID == "" {
			return plan
		}
	}
	return first
}

func (f TemplateFacts) planName(name string, current []*v1alpha1.SandboxSnapshot) TemplatePlan {
	id, own := buildSnapshot(f.Build, name, f.Snapshots)
	later := find(current, func(s *v1alpha1.SandboxSnapshot) bool {
		return name != "" && s.Spec.Name == name && s.Spec.RequestedAt.After(f.Build.Status.StartedAt.Time)
	})
	serves := func(s *v1alpha1.SandboxSnapshot) bool {
		if !f.isEqual(s) {
			return false
		}
		mustBeKept := name != "" || f.Build.Spec.Keep
		expiresTooSoon := mustBeKept && !s.IsKept()
		evictedTooSoon := s.Template().Evictable && !f.Build.Spec.Evictable
		return s.Spec.Name == name && !expiresTooSoon && !evictedTooSoon
	}
	existing := find(current, serves)
	coming := find(f.Snapshots, func(s *v1alpha1.SandboxSnapshot) bool { return !s.Status.Phase.Ended() && serves(s) })
	switch {
	case later != nil && later.Template().Key == f.Build.Status.Key:
		return TemplatePlan{SnapshotID: later.Name}
	case later != nil || own == nil && f.isOvertaken(name):
		return interrupted("a later snapshot or build has got the name " + name + " meanwhile: build again, or choose another")
	case own != nil && own.Status.Phase == v1alpha1.SnapshotFailed:
		return TemplatePlan{Failure: &lifecycle.TransferFailure{Reason: own.Status.Reason, Message: own.Status.Message}}
	case own != nil && own.DeletionTimestamp != nil:
		return interrupted("its snapshot was deleted: build again")
	case own != nil && own.Usable():
		return TemplatePlan{SnapshotID: own.Name}
	case own != nil:
		return TemplatePlan{Awaited: own}
	case existing != nil:
		return TemplatePlan{SnapshotID: existing.Name}
	case coming != nil:
		return TemplatePlan{Awaited: coming}
	}
	return TemplatePlan{ID: id, Name: name, Original: find(current, func(s *v1alpha1.SandboxSnapshot) bool {
		return f.isEqual(s) || RenameKey(s) == f.Build.Status.Key
	})}
}

func interrupted(message string) TemplatePlan {
	return TemplatePlan{Failure: &lifecycle.TransferFailure{Reason: v1alpha1.ReasonInterrupted, Message: message}}
}

// buildSnapshot returns the ID of a build's current attempt at the snapshot for a name, and that snapshot if it exists.
func buildSnapshot(build *v1alpha1.SandboxBuild, name string,
	snapshots []*v1alpha1.SandboxSnapshot) (id string, own *v1alpha1.SandboxSnapshot) {
	// The search begins with the last attempt, because an interrupted one may have expired.
	for attempt := templateAttempts - 1; attempt >= 0; attempt-- {
		next := id
		id = v1alpha1.SnapshotIDPrefix + lifecycle.NameDigits(lifecycle.SnapshotIDDigits, string(build.UID), name, strconv.Itoa(attempt))
		own = find(snapshots, func(s *v1alpha1.SandboxSnapshot) bool { return s.Name == id })
		if own != nil && own.Status.Reason == v1alpha1.ReasonInterrupted && next != "" {
			return next, nil
		}
		if own != nil {
			break
		}
	}
	return id, own
}

// isOvertaken reports whether a later build has given a name another content. If that came from the cache, the
// snapshot's own time does not show it.
func (f TemplateFacts) isOvertaken(name string) bool {
	return slices.ContainsFunc(f.Builds, func(other *v1alpha1.SandboxBuild) bool {
		return other.Status.Phase == v1alpha1.SnapshotReady && other.Spec.AgentRuntimeUID == f.Build.Spec.AgentRuntimeUID &&
			slices.Contains(other.Spec.Names, name) && other.Status.Key != f.Build.Status.Key &&
			f.Build.Status.StartedAt.Before(other.Status.StartedAt)
	})
}

// isEqual reports whether the build may take a snapshot for its own result.
func (f TemplateFacts) isEqual(s *v1alpha1.SandboxSnapshot) bool {
	if s.Template().Key != f.Build.Status.Key || s.DeletionTimestamp != nil {
		return false
	}
	lasts := s.Status.ExpiresAt == nil || s.Status.ExpiresAt.After(f.Now.Add(cacheMargin))
	return s.Template().BuildID == f.Build.Name || lasts && !f.Build.Spec.Recipe.SkipCache
}

func find(snapshots []*v1alpha1.SandboxSnapshot, wanted func(*v1alpha1.SandboxSnapshot) bool) *v1alpha1.SandboxSnapshot {
	if i := slices.IndexFunc(snapshots, wanted); i >= 0 {
		return snapshots[i]
	}
	return nil
}

// NewTemplate returns the Pending snapshot that a plan needs. content is the spec of a snapshot of the build's
// sandbox, or that of a copy.
func NewTemplate(build *v1alpha1.SandboxBuild, plan TemplatePlan, content v1alpha1.SandboxSnapshotSpec) *v1alpha1.SandboxSnapshot {
	content.AgentRuntimeUID = build.Spec.AgentRuntimeUID
	content.Name = plan.Name
	content.RequestedAt = *build.Status.StartedAt
	content.Keep = build.Spec.Keep
	content.TTLSeconds = 0
	content.Template = &v1alpha1.TemplateOrigin{
		BuildID: build.Name, Key: build.Status.Key, Evictable: build.Spec.Evictable,
	}
	snapshot := lifecycle.NewPendingSnapshot(build.Namespace, plan.ID, content)
	snapshot.OwnerReferences = build.OwnerReferences
	return snapshot
}

// NewUpload returns the Running snapshot that stands for an upload. The caller adds its owner.
func NewUpload(namespace, id string, spec v1alpha1.SandboxSnapshotSpec, limits snapshotrules.SnapshotLimits) *v1alpha1.SandboxSnapshot {
	upload := lifecycle.NewPendingSnapshot(namespace, id, spec)
	upload.Status = v1alpha1.SandboxSnapshotStatus{
		Phase: v1alpha1.SnapshotRunning, Reason: v1alpha1.ReasonArchiving,
		// It is offered for BuildRetention, and the build that takes the offer may then wait as long for its recipe.
		ExpiresAt: &metav1.Time{Time: spec.RequestedAt.Add(2*BuildRetention + limits.BuildTimeout)},
	}
	return upload
}

// FindUpload returns the runtime's newest upload with a hash; nil if there is none.
func FindUpload(snapshots []*v1alpha1.SandboxSnapshot, hash string) *v1alpha1.SandboxSnapshot {
	return find(slices.SortedFunc(slices.Values(snapshots), snapshotrules.NewestFirst), func(s *v1alpha1.SandboxSnapshot) bool {
		return s.Spec.Files == hash && s.Status.Phase == v1alpha1.SnapshotReady && s.DeletionTimestamp == nil
	})
}
