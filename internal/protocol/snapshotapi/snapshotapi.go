// Package snapshotapi has the two protocols of the snapshot store: the orders that the server gives it, and the routes
// of the tool server that it calls. It imports nothing of Kubernetes, because the tool server uses it.
package snapshotapi

import (
	"fmt"
	"net/url"
)

const (
	// StoreName is the name of the store's Service, in the server's namespace, and the app.kubernetes.io/name of its pods.
	StoreName = "sandbox-snapshot-store"
	// Audience is the audience of the ServiceAccount token that the server shows to the store.
	Audience = StoreName
)

// The store's routes. Each takes a POST with an order as JSON, and answers with Reports, one on each line. Closing the
// connection cancels the order.
const (
	TakePath    = "/take"
	RestorePath = "/restore"
	DeletePath  = "/delete"
)

// UploadPath takes a POST whose body is the archive itself, with a Take as JSON in OrderHeader. It answers with one Report.
const (
	UploadPath  = "/upload"
	OrderHeader = "Omnia-Order"
)

// BucketPath is a route on the status port of a store that uses S3. A GET returns 200 if the bucket accepted the last
// test write, and otherwise 503 with the reason.
const BucketPath = "/bucket"

// Key identifies an archive by its SandboxSnapshot. It is the order for DeletePath, which succeeds if there is none.
type Key struct {
	Namespace string `json:"namespace"`
	UID       string `json:"uid"`
}

// Pod is a sandbox's tool server.
type Pod struct {
	// Address is its host:port.
	Address string `json:"address"`
	// Sandbox is the UID of its Sandbox. Another pod that has got the same address refuses the call.
	Sandbox string `json:"sandbox"`
	// UseID is the secret that a reusable pod demands of each connection.
	UseID string `json:"useID,omitempty"`
}

// URL returns the address of one of the tool server's routes. It adds SandboxParameter to the query.
func (p Pod) URL(path string, query url.Values) string {
	query.Set(SandboxParameter, p.Sandbox)
	return "http://" + p.Address + path + "?" + query.Encode()
}

// Archive is what the store knows about an archive's content.
type Archive struct {
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
	// Omitted is the pod's OmittedTrailer. Only the Take that has fetched the archive returns it.
	Omitted string `json:"-"`
}

// Take orders the store to fetch an archive from a pod. It stores all of it or nothing.
type Take struct {
	Key Key `json:"key"`
	Pod Pod `json:"pod"`
	// Restarts is how often the pod's container has restarted, as far as the server knows.
	Restarts int32 `json:"restarts,omitempty"`
	// Suspension is passed on to the pod as SuspensionParameter, unless it is zero.
	Suspension int64 `json:"suspension,omitempty"`
	// CopyOf takes the place of Pod.
	CopyOf   *Original `json:"copyOf,omitempty"`
	MaxBytes int64     `json:"maxBytes"`
	// TimeoutSeconds ends the order even if the store does not notice that the server has gone.
	TimeoutSeconds int64 `json:"timeoutSeconds"`
}

// Original is an archive that a Take copies, in the same namespace.
type Original struct {
	UID     string  `json:"uid"`
	Archive Archive `json:"archive"`
}

// Restore orders the store to send an archive to a pod. The pod gets the last byte only if the hash is right.
type Restore struct {
	Key     Key     `json:"key"`
	Pod     Pod     `json:"pod"`
	Archive Archive `json:"archive"`
	// KeepVolumes leaves the pod's volumes as they are, because they have survived a restart of its container.
	KeepVolumes bool `json:"keepVolumes,omitempty"`
	// NoStart keeps the start command of a template from running.
	NoStart bool `json:"noStart,omitempty"`
	// Files is set if the archive is an upload for a build. It then goes to BuildFilesPath, under this hash.
	Files          string `json:"files,omitempty"`
	TimeoutSeconds int64  `json:"timeoutSeconds"`
}

// Report is one line of the store's answer. The last has Done or Error, and the others report progress.
type Report struct {
	Bytes int64  `json:"bytes,omitempty"`
	Done  bool   `json:"done,omitempty"`
	Error *Error `json:"error,omitempty"`
	// SHA256 and Omitted are set when a Take is done.
	SHA256  string `json:"sha256,omitempty"`
	Omitted string `json:"omitted,omitempty"`
}

// Cause is why an order has failed.
type Cause string

const (
	// Busy means that the order was not started, because the store has too many transfers or cannot be reached.
	Busy Cause = "Busy"
	// Interrupted means that a connection broke, or that the pod is not the one that the order is for. The store may
	// still be carrying out the order.
	Interrupted Cause = "Interrupted"
	// Restarted means that the container has restarted more often than the Take says, and so has lost files.
	Restarted Cause = "Restarted"
	// TimedOut means that the order took longer than its TimeoutSeconds.
	TimedOut Cause = "TimedOut"
	// TooLarge means that the archive has more than MaxBytes.
	TooLarge Cause = "TooLarge"
	// Full means that the store has no space left.
	Full Cause = "Full"
	// Damaged means that the archive is missing, or has another size or hash than the order says.
	Damaged Cause = "Damaged"
	// RefusedByPod means that the tool server could not write or unpack the archive. The message quotes it.
	RefusedByPod Cause = "RefusedByPod"
	// StoreFailed is any other failure of the store or its storage, such as wrong credentials.
	StoreFailed Cause = "StoreFailed"
)

// Error is the failure of an order.
type Error struct {
	Cause   Cause  `json:"cause"`
	Message string `json:"message"`
}

// Errorf returns an Error.
func Errorf(cause Cause, format string, args ...any) *Error {
	return &Error{Cause: cause, Message: fmt.Sprintf(format, args...)}
}

func (e *Error) Error() string { return e.Message }

// ArchivePath is the tool server's route.
//
// A GET answers with an archive of the sandbox's changes, and then with ResultTrailer. It answers 412 if the container
// has restarted more often than RestartsParameter says. A PUT unpacks its body and answers 204, at once if this run of
// the tool server has already restored the same snapshot. It answers 422, with a line of text, if trying again cannot
// help. Both answer 421 if SandboxParameter names another sandbox.
const ArchivePath = "/snapshot"

// SuspensionPath is the tool server's route for a suspension whose snapshot has failed. The server calls it directly, so
// that it works while the store is down.
//
// After a GET of ArchivePath with SuspensionParameter, the sandbox's processes stay stopped and its calls wait, however
// that GET ends. A DELETE lets them continue. A PUT stops the processes, serves the calls that read or remove files,
// and refuses all others with the text of its body. Both answer 204, also if they come after a later suspension and so
// have no effect.
const SuspensionPath = "/suspension"

// The query parameters of the tool server's routes.
const (
	SandboxParameter     = "sandbox"     // Pod.Sandbox
	RestartsParameter    = "restarts"    // Take.Restarts, for a GET
	SnapshotParameter    = "snapshot"    // Key.UID, for a PUT
	KeepVolumesParameter = "keepVolumes" // Restore.KeepVolumes, for a PUT
	NoStartParameter     = "noStart"     // Restore.NoStart, for a PUT
	FilesParameter       = "files"       // Restore.Files
	OffsetParameter      = "offset"      // how many lines of a build's log the caller has
	SuspensionParameter  = "suspension"  // a positive number, which is larger for a later suspension
)

const (
	// ResultTrailer is ResultComplete, or says in at most 1 KiB of printable ASCII why the archive is incomplete.
	ResultTrailer  = "Omnia-Snapshot-Result"
	ResultComplete = "complete"
	// ResultContinued means that the archive of a suspension may be out of date, so that it must be taken again.
	ResultContinued = "a process has run while the snapshot was being taken"
	// OmittedTrailer lists, for a person, the paths whose changes a complete archive lacks. It has the same limits as
	// ResultTrailer, and is empty if there are none.
	OmittedTrailer = "Omnia-Snapshot-Omitted"
)

// SuspensionReserve is the share, as a divisor, of a namespace's limit and of the store's volume that only suspensions
// may use. A refused snapshot loses nothing, whereas a sandbox that cannot be suspended has to keep its pod.
const SuspensionReserve = 5
