// Package scheduling decides which claims of an AgentRuntime get a Sandbox, which stay queued, and which Sandboxes its
// pools keep free. They are decided together, because they share the runtime's capacity.
package scheduling

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// Capacity decides which claims of an AgentRuntime get a sandbox, and which Sandboxes are kept free. Each Sandbox
// counts against the runtime's maxConcurrent, free or bound, from its creation until its pod is gone, but not while it
// is at rest. Capacity does not change the objects.
type Capacity struct {
	Runtime   *omniav1alpha1.AgentRuntime // nil if there is none
	Claims    []*v1alpha1.SandboxClaim    // all claims of the runtime that are not in Settled
	Sandboxes []*v1alpha1.Sandbox         // the same for its Sandboxes, including those that are being deleted
	Settled   []Settled
	Classes   Classes // at least those of the Unbound claims
	Pools     []Pool
	Now       time.Time
	// StoreSince is when the store was accepted in place of another, such as a later state of itself. A Sandbox that is older and free may have been
	// used by a claim that the store has lost.
	StoreSince time.Time
	// ToolsImage is the image of the init container of new Sandboxes.
	ToolsImage string
	// Limits bound the project that a new Sandbox begins as a copy of.
	Limits task.Limits
	// Connections has the Connections that the pools and the Unbound claims name, and Sessions has their browser sessions.
	Connections connections.Finder
	Sessions    connections.Sessions
	// Seal is the server's newest.
	Seal keys.Seal
	// FullRootRefusal is what that function returns for the namespace. It matters only if a class has fullRoot.
	FullRootRefusal string
	// Storage is the namespace's workspace volume. It matters only if a pool or an Unbound claim has a class with a workspace.
	Storage workspacerules.Storage
	// VolumeClaims has the claims of the data volumes in Classes, and of those in the free Sandboxes.
	VolumeClaims datavolumes.Claims
	// Projects are those of the namespace. They matter only if the request of an Unbound claim NeedsProjects.
	Projects workspacerules.Projects
	// OfNamespace are the claims of all runtimes in the namespace. They matter only if an Unbound claim MayBeNested.
	OfNamespace []v1alpha1.SandboxClaim
	// NodeImages has those of NodesToCompare.
	NodeImages NodeImages
}

// Classes are classes by reference. A class that does not exist is nil.
type Classes map[v1alpha1.ClassReference]*v1alpha1.SandboxClassSpec

// AnyHasWorkspace reports whether one of the classes needs the workspace volume.
func (c Classes) AnyHasWorkspace() bool { return c.anyHas(lifecycle.HasWorkspace) }

// AnyHasFullRoot reports whether one of the classes needs the namespace's permission for full root.
func (c Classes) AnyHasFullRoot() bool {
	return c.anyHas(func(class *v1alpha1.SandboxClassSpec) bool { return class.FullRoot })
}

func (c Classes) anyHas(feature func(*v1alpha1.SandboxClassSpec) bool) bool {
	for _, class := range c {
		if class != nil && feature(class) {
			return true
		}
	}
	return false
}

// Unbound returns the live claims that no Sandbox is bound to. Decide looks up classes, Connections and storage only for these.
func (p Capacity) Unbound() []*v1alpha1.SandboxClaim {
	bound := sets.New[types.UID]()
	for _, s := range p.Sandboxes {
		if s.Spec.ClaimRef != nil && !lifecycle.OnlyFilesLeft(s) {
			bound.Insert(s.Spec.ClaimRef.UID)
		}
	}
	var out []*v1alpha1.SandboxClaim
	for _, claim := range p.Claims {
		if lifecycle.Live(claim.Status.Phase, claim.DeletionTimestamp != nil) && !bound.Has(claim.UID) {
			out = append(out, claim)
		}
	}
	return out
}

// maxUnremoved is how many ended Sandboxes of a runtime may wait for the removal of their directories without taking
// capacity. Where nothing can be removed, they would otherwise fill the store that all runtimes share.
const maxUnremoved = 1000

// MaxWaiting is how many claims of a runtime may wait for capacity. Each costs memory and storage that all runtimes share.
func MaxWaiting(runtime *omniav1alpha1.AgentRuntime) int { return int(runtime.MaxConcurrent()) + 100 }

// Decision is what Capacity decides.
type Decision struct {
	Placements []Placement
	Pools      []PoolPlan
	// Delete are Sandboxes that no claim uses: those that give way to claims, whose pool no longer exists, or that no claim may get.
	Delete []*v1alpha1.Sandbox
	// CreateVolume is the Workspace whose volume must be created, because a claim or a pool waits for it; nil if there is none.
	CreateVolume *omniav1alpha1.Workspace
	// Recheck is after how long to decide again about reused Sandboxes; zero if there is no need.
	Recheck time.Duration
}

// missingVolume returns the Workspace whose volume the decision waits for, if the server may create that volume.
func (p Capacity) missingVolume(decided Decision) *omniav1alpha1.Workspace {
	claimWaits := func(d Placement) bool { return d.Verdict.Reason == v1alpha1.ReasonWaitingForStorage }
	poolWaits := func(d PoolPlan) bool { return d.Reason == v1alpha1.ReasonWaitingForStorage }
	if slices.ContainsFunc(decided.Placements, claimWaits) || slices.ContainsFunc(decided.Pools, poolWaits) {
		return p.Storage.CreateFor
	}
	return nil
}

// Placement is the decision about one claim that has no sandbox yet, or one at rest.
type Placement struct {
	Claim   *v1alpha1.SandboxClaim
	Verdict lifecycle.Verdict
	Sandbox *v1alpha1.Sandbox     // the claim gets this one, which exists; nil if it gets none of these. If it is free, it must be bound first
	Create  *v1alpha1.SandboxSpec // the claim gets a new Sandbox with this spec; nil if it gets none
	Wake    bool                  // Sandbox is set to run, after the claim was written
	Leaves  *v1alpha1.Sandbox     // the claim gives this one up for Sandbox, and loses nothing by that
	Image   string                // Sandbox gets this image when it is bound; empty if it keeps its own

	reserves bool // the claim gets a Sandbox once that is clean
}

// Decide decides about each claim without a sandbox, in the order in which they get one: first those whose Sandbox was
// lost, then the oldest. When no capacity is left, all later claims wait too, unless a free Sandbox fits them. A claim
// that waits because of its session's limits holds up no other. The pools get the capacity that no claim needs.
func (p Capacity) Decide() Decision {
	all := len(p.Sandboxes)
	p.Sandboxes = slices.DeleteFunc(slices.Clone(p.Sandboxes), func(s *v1alpha1.Sandbox) bool { return lifecycle.OnlyFilesLeft(s) })
	available := int(p.Runtime.MaxConcurrent()) - len(p.Settled) - max(len(p.Sandboxes), all-maxUnremoved)
	for _, s := range p.Sandboxes {
		if s.AtRest() {
			available++
		}
	}
	bound, extra := p.bound()
	free := newFreeList(p.Sandboxes, p.Now)
	free.images = p.NodeImages
	out := Decision{Delete: append(extra, free.remove(p.servesNobody)...)}
	session := lifecycle.NewSessionCounts(p.Runtime.MaxPerSession(), len(p.Claims))
	var waiting []*v1alpha1.SandboxClaim
	for _, claim := range p.Claims {
		if !lifecycle.Live(claim.Status.Phase, claim.DeletionTimestamp != nil) {
			continue
		}
		if lifecycle.Admitted(claim) || bound[claim.UID] != nil {
			session.Add(claim)
		}
		s := bound[claim.UID]
		hasSandbox := s != nil && lifecycle.Admitted(claim) && s.Name == claim.Status.SandboxName
		if !hasSandbox || needsCapacity(claim, s) {
			waiting = append(waiting, claim)
		}
	}
	p.countSettled(session, waiting)
	slices.SortFunc(waiting, comesBefore)
	waiting, groupOf := p.queueGroups(waiting, bound)
	out.Placements = make([]Placement, 0, len(waiting))
	ending, soon := p.ending(), p.aboutToBeFree()
	for range min(-available-ending-len(out.Delete), len(free.free)) { // or a lowered limit would never take effect
		out.Delete = append(out.Delete, free.dropUsed()...)
	}
	p.unblock(bound, free, &out)
	var groupAhead *queuedGroup // the first that waits for capacity
	lacking := 0                // capacity, for claims
	for _, claim := range waiting {
		placement := Placement{Claim: claim, Sandbox: bound[claim.UID], Verdict: lifecycle.Creating()}
		forClaim := available
		if lacking > 0 { // what is left is kept for a group that needs more
			forClaim = 0
		}
		switch {
		case groupOf[claim.UID] != nil:
			placement = p.decideMember(claim, groupOf[claim.UID], session, forClaim)
		case placement.Sandbox == nil:
			placement = p.decide(claim, session, free, forClaim)
		case needsCapacity(claim, placement.Sandbox):
			placement = p.wake(claim, placement.Sandbox, free, forClaim)
		}
		if p.awaitsHandover(placement, soon) {
			out.Recheck = time.Second // no event reports that the pod is discarded instead
			continue
		}
		if placement.Create != nil || placement.Wake {
			available--
		}
		if placement.Verdict.Reason == v1alpha1.ReasonCeilingReached && !placement.reserves {
			groupAhead = cmp.Or(groupAhead, groupOf[claim.UID])
			if groupAhead != groupOf[claim.UID] {
				placement.Verdict = waitsBehindGroup(claim, p.Runtime)
			}
			lacking++
			if lacking > available+ending+len(out.Delete) { // or later claims could pass a reused pod on for ever
				out.Delete = append(out.Delete, free.dropUsed()...)
			}
		}
		out.Placements = append(out.Placements, placement)
	}
	p.nameOverdue(out.Placements)
	out.Delete = append(out.Delete, free.drop(lacking-available-ending-len(out.Delete))...)
	availableSoon := max(available+ending+len(out.Delete), 0)
	if lacking > 0 {
		available, availableSoon = 0, 0
	}
	out.Pools = p.planPools(free, available, availableSoon)
	for i := range out.Pools {
		out.Pools[i].Delete = p.linger(out.Pools[i].Delete, &out)
	}
	out.Delete = append(out.Delete, p.linger(free.free, &out)...)
	out.CreateVolume = p.missingVolume(out)
	return out
}

// endingTime is how long a Sandbox that is being deleted is expected to take. On a node that no longer answers, it may take for ever.
const endingTime = time.Minute

// ending is how many Sandboxes are being deleted, whose capacity will be free soon.
func (p Capacity) ending() int {
	count := 0
	for _, s := range p.Sandboxes {
		if p.isEnding(s) {
			count++
		}
	}
	return count
}

func (p Capacity) isEnding(s *v1alpha1.Sandbox) bool {
	return s.DeletionTimestamp != nil && p.Now.Sub(s.DeletionTimestamp.Time) < endingTime
}

// Surplus gives the oldest Failed claims beyond MaxWaiting. They are deleted before they expire.
func (p Capacity) Surplus() []*v1alpha1.SandboxClaim {
	var failed []*v1alpha1.SandboxClaim
	for _, claim := range p.Claims {
		if claim.Status.Phase == v1alpha1.PhaseFailed && claim.DeletionTimestamp == nil {
			failed = append(failed, claim)
		}
	}
	surplus := len(failed) - MaxWaiting(p.Runtime)
	if surplus <= 0 {
		return nil
	}
	slices.SortFunc(failed, byAge)
	return failed[:surplus]
}

// decide decides about a claim that no Sandbox is bound to.
func (p Capacity) decide(claim *v1alpha1.SandboxClaim, session *lifecycle.SessionCounts, free *freeList, available int) Placement {
	class := p.Classes[claim.Spec.ClassRef]
	if verdict, refused := Refuse(Admission{Claim: claim, Runtime: p.Runtime, Class: class}); refused {
		return Placement{Claim: claim, Verdict: verdict}
	}
	if verdict, refused := lifecycle.NestingRefusal(claim, p.OfNamespace); refused {
		return Placement{Claim: claim, Verdict: verdict}
	}
	want, verdict := p.resolve(class, sandboxspec.RequestOf(claim))
	if want == nil {
		return Placement{Claim: claim, Verdict: verdict}
	}
	if !lifecycle.Admitted(claim) {
		if limit := session.FullFor(claim); limit != "" {
			return Placement{Claim: claim, Verdict: waitsFor(limit, claim, p.Runtime)}
		}
		session.Add(claim)
	}
	if existing := free.take(want); existing != nil {
		return assign(claim, existing, want)
	}
	if available <= 0 {
		return Placement{Claim: claim, Verdict: waitsFor(lifecycle.LimitConcurrent, claim, p.Runtime)}
	}
	return Placement{Claim: claim, Verdict: lifecycle.Creating(), Create: want}
}

// resolve is Resolve for a Sandbox that is to be created, which must wait if it needs a volume and there is none.
func (p Capacity) resolve(class *v1alpha1.SandboxClassSpec, request sandboxspec.Request) (*v1alpha1.SandboxSpec, lifecycle.Verdict) {
	spec, verdict := sandboxspec.Resolve(class, request, sandboxspec.Environment{
		Connections: p.Connections, Sessions: p.Sessions, Seal: p.Seal, FullRootRefusal: p.FullRootRefusal,
		ToolsImage: p.ToolsImage, Volume: ptr.Deref(p.Storage.Volume, v1alpha1.WorkspaceVolume{}), Limits: p.Limits,
		Projects: p.Projects,
	})
	if spec == nil {
		return nil, verdict
	}
	if why := p.VolumeClaims.Refusal(&spec.Class); why != "" {
		return nil, lifecycle.Failed(v1alpha1.ReasonVolumeNotAllowed, why)
	}
	if spec.Workspace != nil && p.Storage.Volume == nil {
		return nil, p.Storage.Verdict
	}
	return spec, verdict
}

// servesNobody reports whether no claim may get a free Sandbox.
func (p Capacity) servesNobody(s *v1alpha1.Sandbox) bool {
	return p.maybeUsed(s) || p.VolumeClaims.Refusal(&s.Spec.Class) != ""
}

// bound has the Sandboxes by the UID of their claim. A write that binds a free Sandbox may get no answer, and reach etcd after the claim has got
// another. Then the one that the claim names is its own, and the other is extra.
func (p Capacity) bound() (byClaim map[types.UID]*v1alpha1.Sandbox, extra []*v1alpha1.Sandbox) {
	isNamed := func(s *v1alpha1.Sandbox) bool {
		return slices.ContainsFunc(p.Claims, func(claim *v1alpha1.SandboxClaim) bool {
			return claim.Status.SandboxName == s.Name && s.IsFor(claim)
		})
	}
	byClaim = make(map[types.UID]*v1alpha1.Sandbox, len(p.Sandboxes))
	for _, s := range p.Sandboxes {
		if s.Spec.ClaimRef == nil {
			continue
		}
		if other := byClaim[s.Spec.ClaimRef.UID]; other != nil {
			if isNamed(other) && other.DeletionTimestamp == nil || s.DeletionTimestamp != nil {
				s, other = other, s
			}
			if other.DeletionTimestamp == nil {
				extra = append(extra, other)
			}
		}
		byClaim[s.Spec.ClaimRef.UID] = s
	}
	return byClaim, extra
}

// PositionInQueue is 1 if a claim is the next of its runtime to be admitted, 2 if one other claim comes before it, and so on.
func PositionInQueue(claim *v1alpha1.SandboxClaim, ofRuntime []v1alpha1.SandboxClaim) int {
	place := 1
	for i := range ofRuntime {
		if lifecycle.WaitsForCapacity(&ofRuntime[i]) && comesBefore(&ofRuntime[i], claim) < 0 {
			place++
		}
	}
	return place
}

// ClaimsAhead returns how many of a runtime's claims use its capacity, or will get some before a queued claim. Those
// that are ending or being suspended do not count.
func ClaimsAhead(queued *v1alpha1.SandboxClaim, ofRuntime []*v1alpha1.SandboxClaim) int {
	count := 0
	for _, other := range ofRuntime {
		state, live := lifecycle.StateOf(other)
		isQueued := other.Status.Phase == v1alpha1.PhaseQueued
		switch {
		case other.UID == queued.UID, !live, state == v1alpha1.StateSuspended:
		case isQueued && !lifecycle.WaitsForCapacity(other): // it waits for its own session
		case !isQueued && lifecycle.Admitted(other), comesBefore(other, queued) < 0:
			count++
		}
	}
	return count
}

// comesBefore orders claims for admission: first those that were admitted before, then the oldest. A resuming claim has
// given up its capacity, and counts as new.
func comesBefore(a, b *v1alpha1.SandboxClaim) int {
	if first := lifecycle.Admitted(a) && !lifecycle.WasWoken(a); first != (lifecycle.Admitted(b) && !lifecycle.WasWoken(b)) {
		if first {
			return -1
		}
		return 1
	}
	return byAge(a, b)
}

// byAge orders claims by AskedAt (one without it comes first), then by UID.
func byAge(a, b *v1alpha1.SandboxClaim) int {
	return cmp.Or(lifecycle.AskedAt(a).Compare(lifecycle.AskedAt(b)), cmp.Compare(a.UID, b.UID))
}
