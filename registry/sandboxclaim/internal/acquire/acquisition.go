package acquire

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

// acquisition is one call of acquire. It reads the handle's claim, does what lifecycle.NextStep says, and repeats that until there is an answer.
type acquisition struct {
	*REST
	req     acquireRequest
	terms   terms
	history history
}

// acquireRequest is what an authorized call asks for. It never changes.
type acquireRequest struct {
	began     time.Time
	namespace string
	name      string // of the claim
	named     bool   // the URL names the claim
	key       key
	sandbox   omniav1alpha1.RegistrySandbox
	// onlySandbox is true if the handle shows that the ToolRegistry declares no other.
	onlySandbox bool

	mustExist       bool
	resumeSession   bool
	usedAt          *metav1.MicroTime // nil unless the call reports an earlier use
	replacesSession string            // empty if the declaration names none
	waitSeconds     int32
	keepWaiting     bool
	fork            bool
	asksForHosts    bool
	asksForGroup    bool
	uid             types.UID // empty if any claim of the handle will do
	replaces        types.UID // of a Failed claim that the caller wants replaced
	keepSuspended   bool
	issueToken      bool
	lifetime        lifecycle.Lifetime

	options *metav1.CreateOptions
	dryRun  bool
}

// leaseSeconds returns the wait that the claim's lease is for. A caller who keeps waiting gets the longer lease of one who
// polls, which outlasts a broken connection.
func (r acquireRequest) leaseSeconds() int32 {
	if r.keepWaiting {
		return 0
	}
	return r.waitSeconds
}

// terms are what the call creates a claim with. They begin as the caller states them, and then follow the claim that the call finds, so that a
// replacement is like its predecessor.
type terms struct {
	owner       *omniav1alpha1.AgentRuntime
	mount       mounts.Wanted
	requestedBy *sandbox.RequestedBy
	settings    v1alpha1.SandboxSettings
	snapshot    *v1alpha1.SnapshotReference // what settings.snapshot means; nil until that is known
	// inheritedHosts is the current list of a predecessor or a fork's origin. It takes precedence over settings.hosts,
	// and is not checked again.
	inheritedHosts *v1alpha1.AllowedHosts
}

// history is what the call has done so far.
type history struct {
	seen     types.UID // the claim that it found last
	created  types.UID // the claim that it created last
	recorded types.UID // the claim on which it has recorded that the sandbox is in use
	replaces types.UID // the failed claim that it deleted, to create a new one in its place

	looked        bool // it has looked for the claim before
	waiting       bool // it is among the waiters, and so waits while the claim is not Bound
	recreated     bool // it created a claim again that somebody else had deleted
	endedReplaced bool // it has dealt with the claim of replacesSession

	lease *sandbox.WaitLease    // the claim's wait lease, if this call wrote it
	want  *v1alpha1.SandboxSpec // what the claim that it created last gets; nil if its class does not exist
}

// vanished reports whether somebody else deleted the claim that the call found last, given that there is none now.
func (h history) vanished() bool { return h.seen != "" && h.seen != h.replaces }

// key identifies a claim: there is one for each handle of a session.
type key struct{ runtime, session, handle string }

func keyOf(claim *sandbox.SandboxClaim) key {
	return key{runtime: callers.RuntimeOf(claim), session: claim.Spec.SessionID, handle: claim.Spec.Handle}
}
