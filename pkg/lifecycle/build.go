package lifecycle

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// BuildRetention is how long a build waits for its recipe, and how long it stays after its end.
	BuildRetention = time.Hour
	// cacheMargin is how long a template must still last to be used again. Its caller then has time to start a sandbox.
	cacheMargin = 5 * time.Minute

	buildSessionPrefix = "omnia-build-"
	buildIDLength      = 36
)

// BuildSession returns the session of the sandbox in which a build runs.
func BuildSession(id string) string { return buildSessionPrefix + id }

// BuildOfSession reverses BuildSession. It returns nothing for any other session.
func BuildOfSession(session string) string {
	if id, found := strings.CutPrefix(session, buildSessionPrefix); found && len(id) == buildIDLength {
		return id
	}
	return ""
}

// BuildToFollow returns the ID of a running build that does the work of this one; empty if there is none.
func BuildToFollow(build *v1alpha1.SandboxBuild, all []*v1alpha1.SandboxBuild) string {
	if build.Spec.Recipe.SkipCache {
		return ""
	}
	for _, other := range all {
		runs := other.Status.Phase == v1alpha1.SnapshotRunning && other.Status.Follows == "" && other.Name != build.Name
		if runs && other.Spec.AgentRuntimeUID == build.Spec.AgentRuntimeUID && equality.Semantic.DeepEqual(
			[]any{other.Spec.Settings, essence(other.Spec.Recipe)}, []any{build.Spec.Settings, essence(build.Spec.Recipe)}) {
			return other.Name
		}
	}
	return ""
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
		equality.Semantic.DeepEqual(build.Spec.Settings, v1alpha1.SandboxSettings{})
}

// RenameKey returns the key of a build that OnlyRenames this snapshot.
func RenameKey(source *v1alpha1.SandboxSnapshot) string { return hashOf(source.UID) }

// TemplatePlan is what a build with a key still has to do. If it is empty but for Name, the steps must run.
type TemplatePlan struct {
	// SnapshotID is set once all of the build's names have their snapshot.
	SnapshotID string
	// Name is the index of the first name that has none.
	Name int
	// At most one of the rest is set: a snapshot that is being taken for it, one to copy, or why it cannot get one.
	Awaited, Original *v1alpha1.SandboxSnapshot
	Failure           *TransferFailure
}

// PlanTemplate compares a build with the snapshots of its runtime.
func PlanTemplate(build *v1alpha1.SandboxBuild, snapshots []*v1alpha1.SandboxSnapshot, now time.Time) TemplatePlan {
	facts := templateFacts{build: build, all: snapshots, now: now}
	facts.current, _ = SplitSuperseded(snapshots)
	var first string
	for i := range max(len(build.Spec.Names), 1) {
		plan := facts.planName(i)
		if plan.SnapshotID == "" {
			plan.Name = i
			return plan
		}
		if i == 0 {
			first = plan.SnapshotID
		}
	}
	return TemplatePlan{SnapshotID: first}
}

type templateFacts struct {
	build        *v1alpha1.SandboxBuild
	all, current []*v1alpha1.SandboxSnapshot
	now          time.Time
}

func (f templateFacts) planName(index int) TemplatePlan {
	name := templateName(f.build, index)
	own := find(f.all, func(s *v1alpha1.SandboxSnapshot) bool { return s.Name == templateID(f.build, index) })
	later := find(f.current, func(s *v1alpha1.SandboxSnapshot) bool {
		return name != "" && s.Spec.Name == name && s.Spec.RequestedAt.After(f.build.Status.StartedAt.Time)
	})
	serves := func(s *v1alpha1.SandboxSnapshot) bool {
		return f.isEqual(s) && s.Spec.Name == name && (s.Spec.Keep || !f.build.Spec.Keep)
	}
	existing := find(f.current, serves)
	switch {
	case later != nil && later.Template().Key == f.build.Status.Key:
		return TemplatePlan{SnapshotID: later.Name}
	case later != nil:
		message := fmt.Sprintf("a later snapshot has got the name %s meanwhile: build again, or choose another name", name)
		return TemplatePlan{Failure: &TransferFailure{Reason: v1alpha1.ReasonInterrupted, Message: message}}
	case own != nil && own.Status.Phase == v1alpha1.SnapshotFailed:
		return TemplatePlan{Failure: &TransferFailure{Reason: own.Status.Reason, Message: own.Status.Message}}
	case own != nil && own.DeletionTimestamp != nil:
		return TemplatePlan{Failure: &TransferFailure{Reason: v1alpha1.ReasonInterrupted, Message: "its snapshot was deleted"}}
	case own != nil && own.Usable():
		return TemplatePlan{SnapshotID: own.Name}
	case own != nil:
		return TemplatePlan{Awaited: own}
	case existing != nil:
		return TemplatePlan{SnapshotID: existing.Name}
	}
	if coming := find(f.all, func(s *v1alpha1.SandboxSnapshot) bool { return !s.Status.Phase.Ended() && serves(s) }); coming != nil {
		return TemplatePlan{Awaited: coming}
	}
	return TemplatePlan{Original: find(f.current, func(s *v1alpha1.SandboxSnapshot) bool {
		return f.isEqual(s) || RenameKey(s) == f.build.Status.Key
	})}
}

// isEqual reports whether the build may take a snapshot for its own result.
func (f templateFacts) isEqual(s *v1alpha1.SandboxSnapshot) bool {
	if s.Template().Key != f.build.Status.Key || s.DeletionTimestamp != nil {
		return false
	}
	lasts := s.Status.ExpiresAt == nil || s.Status.ExpiresAt.After(f.now.Add(cacheMargin))
	return s.Template().BuildID == f.build.Name || lasts && !f.build.Spec.Recipe.SkipCache
}

func find(snapshots []*v1alpha1.SandboxSnapshot, wanted func(*v1alpha1.SandboxSnapshot) bool) *v1alpha1.SandboxSnapshot {
	if i := slices.IndexFunc(snapshots, wanted); i >= 0 {
		return snapshots[i]
	}
	return nil
}

func templateName(build *v1alpha1.SandboxBuild, index int) string {
	if len(build.Spec.Names) == 0 {
		return ""
	}
	return build.Spec.Names[index]
}

func templateID(build *v1alpha1.SandboxBuild, index int) string {
	return v1alpha1.SnapshotIDPrefix + NameDigits(snapshotIDDigits, string(build.UID), strconv.Itoa(index))
}

// NewTemplate returns the Pending snapshot for one of a build's names. content is the spec of a snapshot of the build's
// sandbox, or that of a copy.
func NewTemplate(build *v1alpha1.SandboxBuild, index int, content v1alpha1.SandboxSnapshotSpec) *v1alpha1.SandboxSnapshot {
	content.AgentRuntimeUID = build.Spec.AgentRuntimeUID
	content.Name = templateName(build, index)
	content.RequestedAt = *build.Status.StartedAt
	content.Keep = build.Spec.Keep
	content.TTLSeconds = 0
	content.Template = &v1alpha1.TemplateOrigin{BuildID: build.Name, Key: build.Status.Key}
	snapshot := newPendingSnapshot(build.Namespace, templateID(build, index), content)
	snapshot.OwnerReferences = build.OwnerReferences
	return snapshot
}

// NewUpload returns the Running snapshot that stands for an upload. The caller adds its owner.
func NewUpload(namespace, id string, spec v1alpha1.SandboxSnapshotSpec, limits SnapshotLimits) *v1alpha1.SandboxSnapshot {
	upload := newPendingSnapshot(namespace, id, spec)
	upload.Status = v1alpha1.SandboxSnapshotStatus{
		Phase: v1alpha1.SnapshotRunning, Reason: v1alpha1.ReasonArchiving,
		// It is offered for BuildRetention, and the build that takes the offer may then wait as long for its recipe.
		ExpiresAt: &metav1.Time{Time: spec.RequestedAt.Add(2*BuildRetention + limits.BuildTimeout)},
	}
	return upload
}

// FindUpload returns the runtime's newest upload with a hash; nil if there is none.
func FindUpload(snapshots []*v1alpha1.SandboxSnapshot, hash string) *v1alpha1.SandboxSnapshot {
	return find(slices.SortedFunc(slices.Values(snapshots), newestFirst), func(s *v1alpha1.SandboxSnapshot) bool {
		return s.Spec.Files == hash && s.Status.Phase == v1alpha1.SnapshotReady && s.DeletionTimestamp == nil
	})
}
