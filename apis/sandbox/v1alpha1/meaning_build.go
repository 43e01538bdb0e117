package v1alpha1

import "slices"

// RuntimeName returns the name of the build's AgentRuntime.
func (b *SandboxBuild) RuntimeName() string { return b.Spec.AgentRuntimeRef.Name }

// Info describes the build to a caller, without its log.
func (b *SandboxBuild) Info() BuildInfo {
	return BuildInfo{
		ID: b.Name, Phase: b.Status.Phase, Reason: b.Status.Reason, Message: b.Status.Message,
		FailedStep: b.Status.FailedStep, SnapshotID: b.Status.SnapshotID,
	}
}

// Files returns the hashes of the uploads that the steps need.
func (r *BuildRecipe) Files() []string {
	var hashes []string
	for _, step := range r.Steps {
		if step.Files != "" && !slices.Contains(hashes, step.Files) {
			hashes = append(hashes, step.Files)
		}
	}
	return hashes
}

// From returns the lines from an offset on.
func (l BuildLog) From(offset int32) BuildLog {
	skipped := min(max(offset-l.Offset, 0), int32(len(l.Lines)))
	return BuildLog{Offset: max(l.Offset, offset), Lines: l.Lines[skipped:]}
}

// End returns the offset of the next line.
func (l BuildLog) End() int32 { return l.Offset + int32(len(l.Lines)) }
