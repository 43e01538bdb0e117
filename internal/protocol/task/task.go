// Package task holds what the server asks of sandbox-tools on a workspace volume, and what that answers. A task travels as JSON in
// the flag --task of a container, and the answer as its termination message. The package touches no file, so that the server, which
// imports it, contains no code that could.
package task

import "path"

// The commands of sandbox-tools that take a task.
const (
	CommandPrepare = "prepare"
	CommandCheck   = "check"
	CommandRemove  = "remove"
	CommandPromote = "promote"
)

// The directories of a workspace's content that belong to the server. Nothing outside them is ever removed.
const (
	Sandboxes  = "sandboxes"
	Sessions   = "sessions"
	Promotions = Sandboxes + "/.promotions"
	Homes      = Sandboxes + "/.homes"
)

// ManifestOf returns where the manifest lies of the project that was copied into a sandbox's or a session's directory.
func ManifestOf(directory string) string {
	return path.Join(path.Dir(directory), ".base", path.Base(directory))
}

// Limits bound what is copied, compared and promoted.
type Limits struct {
	// Files and Bytes are the size of the largest project.
	Files int64 `json:"files"`
	Bytes int64 `json:"bytes"`
	// Changes is how many files one promotion may change.
	Changes int64 `json:"changes"`
}

// Prepare makes a directory ready to be mounted.
type Prepare struct {
	// Content is where the workspace's content lies on the volume, and empty for its root. All other paths are relative to it.
	Content string `json:"content,omitempty"`
	Path    string `json:"path"`
	// MustExist refuses a missing directory, which is otherwise created.
	MustExist bool `json:"mustExist,omitempty"`
	// CopyFrom is the project that a new directory begins as a copy of.
	CopyFrom string `json:"copyFrom,omitempty"`
	// KeepBase also saves the project's text files, as the base of later merges.
	KeepBase bool   `json:"keepBase,omitempty"`
	Limits   Limits `json:"limits,omitzero"`
	// Home is a second directory to be mounted, which is created if it is missing.
	Home string `json:"home,omitempty"`
}

// Check finds out which of the paths lead through a link, or through anything else that is no directory.
type Check struct {
	Content string   `json:"content,omitempty"`
	Paths   []string `json:"paths"`
}

// Remove removes directories that lie directly in Sandboxes, Sessions or Promotions, each with its manifest.
type Remove struct {
	Content string   `json:"content,omitempty"`
	Paths   []string `json:"paths"`
}

// Promote brings what was changed in a directory into a project or a proposal, decides a proposal, takes an earlier
// promotion back, or exchanges files with a client.
type Promote struct {
	Content string `json:"content,omitempty"`
	Project string `json:"project"`
	// ID names the promotion's own directory in Promotions. A second run with the same ID goes on where the first one stopped.
	ID string `json:"id"`
	// Number ends the name of a file that is put beside a conflicting one.
	Number int64 `json:"number,omitempty"`
	// Directory holds the work to promote, Undo is the ID of the promotion to take back, and Proposal is the ID of the
	// proposal to decide. Push and Pull exchange files with the client. One of the five is set.
	Directory string `json:"directory,omitempty"`
	Undo      string `json:"undo,omitempty"`
	Proposal  string `json:"proposal,omitempty"`
	Push      bool   `json:"push,omitempty"`
	Pull      bool   `json:"pull,omitempty"`
	// Propose takes the place of Directory if the changes are to be stored as a proposal. It is not a flag beside that,
	// which an earlier release of sandbox-tools would ignore, and so change the project.
	Propose string `json:"propose,omitempty"`
	// Earlier is the ID of the directory's latest proposal that is still undecided.
	Earlier string `json:"earlier,omitempty"`
	// IncludeDeclined also proposes what was rejected or left out before.
	IncludeDeclined bool `json:"includeDeclined,omitempty"`
	// Paths selects a part of the proposal, and Reject none of it. The rest is declined.
	Paths  []string `json:"paths,omitempty"`
	Reject bool     `json:"reject,omitempty"`
	// IgnoreFrom is the project, or a directory above it, from which .gitignore files apply. Empty means that none do.
	IgnoreFrom string `json:"ignoreFrom,omitempty"`
	// Merge merges text files that were changed on both sides.
	Merge bool `json:"merge,omitempty"`
	// Preview only tells what would change, and writes nothing.
	Preview bool `json:"preview,omitempty"`
	// DiffFor makes a preview offer its diff to the holder of the key with this fingerprint. A push or a pull
	// accepts its connection from that holder.
	DiffFor string `json:"diffFor,omitempty"`
	// Patch adds a patch for git apply to the diff.
	Patch bool `json:"patch,omitempty"`
	// Expect is the digest of a preview. Any other changes are refused.
	Expect string `json:"expect,omitempty"`
	// KeepBoth puts the directory's file beside a conflicting one. Without it a conflict refuses the whole promotion.
	KeepBoth bool `json:"keepBoth,omitempty"`
	// Overwrite replaces a conflicting file.
	Overwrite bool `json:"overwrite,omitempty"`
	// Exclude leaves out paths, and names without a slash at any depth.
	Exclude []string `json:"exclude,omitempty"`
	// FinishOnly begins nothing: a promotion that is past its commit point is finished, and any other ends as Abandoned.
	FinishOnly bool   `json:"finishOnly,omitempty"`
	Limits     Limits `json:"limits"`
}

// BaselineMarker is a file in the .git of a complete baseline, which the tool server has made of a project's copy.
// That repository has no reflog until the agent commits or switches.
const BaselineMarker = "sandbox-baseline"
