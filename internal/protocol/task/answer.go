package task

import (
	"bytes"
	"encoding/json"

	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

// Why a task was not done.
const (
	ReasonMountNotFound     = "MountNotFound"
	ReasonInvalidMount      = "InvalidMount"
	ReasonVolumeNotWritable = "VolumeNotWritable"
	ReasonVolumeFull        = "VolumeFull"
	ReasonTooLarge          = "TooLarge"
	ReasonConflicts         = "Conflicts"
	ReasonPlanChanged       = "PlanChanged"
	ReasonInvalidPaths      = "InvalidPaths"
	// ReasonProjectNotWritable says that a link is on the project's path, or that one of its directories may not be written.
	ReasonProjectNotWritable = "ProjectNotWritable"
	// ReasonProjectNotFound says that the project existed when the work was copied or last promoted, and no longer does.
	ReasonProjectNotFound = "ProjectNotFound"
	// ReasonFilesGone says that the directory to promote, or what an undo needs, is no longer on the volume.
	ReasonFilesGone = "FilesGone"
	ReasonAbandoned = "Abandoned"
	// ReasonFileError is any other error of the file system.
	ReasonFileError = "FileError"
	// These two are for prepare's wait for the network. It may succeed when it is run again.
	ReasonEgressNotIsolated     = "EgressNotIsolated"
	ReasonWaitingForEgressProxy = "WaitingForEgressProxy"
	// ReasonNotEnrolled says that the browser session to fetch no longer exists. ReasonPrepareFailed is for any other failure of that step.
	ReasonNotEnrolled   = "NotEnrolled"
	ReasonPrepareFailed = "PrepareFailed"
)

const (
	// MaxAnswer is how many bytes of a termination message the kubelet keeps.
	MaxAnswer = 4096
	// MaxDetails is how many bytes of a container's log the server reads.
	MaxDetails = 256 << 10
	// MaxChanges is how many changes Details lists.
	MaxChanges = 256
)

// Answer is how a task ended. As JSON it is at most MaxAnswer bytes long.
type Answer struct {
	// Reason is empty if the task was done. Message then is empty too, and otherwise tells a user what happened and what to do.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// Again says that a promotion has not ended and must be run again: it is past its commit point, or another run holds the lock.
	Again bool `json:"again,omitempty"`
	// Faulty are the indexes of the paths in which Check found a link, or which Remove could not remove. If a task has a Reason and
	// no Faulty paths, nothing is known about any of its paths.
	Faulty []int `json:"faulty,omitempty"`
	// Finding is a canary.Enforcement: what probe has found, or that prepare has let a sandbox start without isolation.
	Finding string `json:"finding,omitempty"`

	// Digest identifies the changes of a promotion, and the figures count them. Directories are not counted.
	Digest    string `json:"digest,omitempty"`
	Added     int32  `json:"added,omitempty"`
	Changed   int32  `json:"changed,omitempty"`
	Removed   int32  `json:"removed,omitempty"`
	Skipped   int32  `json:"skipped,omitempty"`
	Conflicts int32  `json:"conflicts,omitempty"`
	Bytes     int64  `json:"bytes,omitempty"`
	// Retriable is how many of the skipped paths a retry could promote: those that kept changing, or could not be read.
	Retriable int32 `json:"retriable,omitempty"`
	// LeftOut is how many of the skipped paths an approval has declined, and Merged how many changed files were merged.
	LeftOut int32 `json:"leftOut,omitempty"`
	Merged  int32 `json:"merged,omitempty"`
	Ignored int32 `json:"ignored,omitempty"`

	// ProposedIn is the ID of the proposal that holds the changes: the task's own, or Earlier if that has the same.
	ProposedIn string `json:"proposedIn,omitempty"`
	// Supersedes is Earlier, if this promotion or proposal has taken its place.
	Supersedes string `json:"supersedes,omitempty"`
}

// Details is what has no room in an Answer. It begins the container's log, as JSON of less than MaxDetails bytes.
// A push or a pull logs its key first, and the rest in a second line.
type Details struct {
	// Changes are those of a promotion, conflicts and skipped paths first.
	Changes []Change `json:"changes,omitempty"`
	// Directories are those that Check and Remove leave in Sandboxes, Sessions and Promotions, as many as there is room for.
	Directories []string `json:"directories,omitempty"`
	// DiffKey is the fingerprint of the key with which the pod offers a diff.
	DiffKey string `json:"diffKey,omitempty"`
	// Offer is that diff. It is never encoded, because everybody who may view the namespace can read the log.
	Offer *Offer `json:"-"`
}

// Offer is a diff, with the fingerprint of its recipient's key.
type Offer struct {
	Diff      *diff.Diff
	Recipient string
}

// DetailsIn decodes the beginning of a container's log.
func DetailsIn(log []byte) (details Details, err error) {
	lines := json.NewDecoder(bytes.NewReader(log))
	if err = lines.Decode(&details); err == nil && details.DiffKey != "" {
		_ = lines.Decode(&details) // There is no second line while the pod runs, or after a diff.
	}
	return details, err
}

// Change is what a promotion does to one path.
type Change struct {
	Path   string `json:"path"`
	Action string `json:"action"`
	Note   string `json:"note,omitempty"`
}

// The actions of a Change.
const (
	ActionAdded    = "Added"
	ActionChanged  = "Changed"
	ActionRemoved  = "Removed"
	ActionSkipped  = "Skipped"
	ActionConflict = "Conflict"
	// ActionIgnored is only shown to people. Details never lists it.
	ActionIgnored = "Ignored"
)

// NoteLeftOut is the note of a skipped path that an approval does not select.
const NoteLeftOut = "it is left out of the approval"
