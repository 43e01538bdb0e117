package console

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
)

// maxStuck is how many stuck claims, and how many stuck sessions, the overview explains.
const maxStuck = 10

type overviewPage struct {
	// Proposals are the first of ProposalCount that wait.
	Proposals     []versionRow
	ProposalCount int

	Stuck       []stuckEntry
	StuckClaims int
	Runtimes    []*runtimeUse
	Pools       []poolRow
	// Sessions counts the agent sessions by state.
	Sessions map[string]int

	ProposalsProblem, ClaimsProblem, RuntimesProblem, PoolsProblem, SessionsProblem string
}

type stuckEntry struct {
	row
	Kind, Cause string
}

// runtimeUse counts the sandboxes of an AgentRuntime.
type runtimeUse struct {
	types.NamespacedName
	// Limit is zero if the runtime cannot be read.
	Limit                           int32
	InUse, Free, Waiting, Suspended int32
}

// Occupied returns how much of the limit is taken by sandboxes that run.
func (u *runtimeUse) Occupied() int32 { return u.InUse + u.Free }

type poolRow struct {
	Namespace, Name, Owner string
	Ready, Wanted          int32
	Message                string
}

func (c *Console) overview(r *http.Request) (view, error) {
	ctx, now := r.Context(), c.Clock.Now()
	page := &overviewPage{Sessions: map[string]int{}}
	var (
		claims   []*v1alpha1.SandboxClaim
		runtimes []*omniav1alpha1.AgentRuntime
		pools    []*v1alpha1.SandboxPool
		sessions []*v1alpha1.AgentSession
	)
	claims, page.ClaimsProblem = c.claims.all(ctx)
	runtimes, page.RuntimesProblem = c.runtimes.all(ctx)
	pools, page.PoolsProblem = c.pools.all(ctx)
	sessions, page.SessionsProblem = c.sessions.all(ctx)

	page.Proposals, page.ProposalCount, page.ProposalsProblem = c.waitingProposals(ctx)
	page.addClaims(claims, now)
	page.addSessions(sessions, now)
	page.addPools(pools)
	page.Runtimes = countUse(runtimes, claims, pools)
	return view{Template: "overview", Title: "Overview", Section: "/", Data: page}, nil
}

func (p *overviewPage) addStuck(kind string, of row, cause string) {
	p.Stuck = append(p.Stuck, stuckEntry{row: of, Kind: kind, Cause: cause})
}

func (p *overviewPage) addClaims(claims []*v1alpha1.SandboxClaim, now time.Time) {
	for _, claim := range claims {
		if !explain.ClaimIsStuck(claim, now) {
			continue
		}
		if p.StuckClaims++; p.StuckClaims > maxStuck {
			continue
		}
		cause := explain.Progress(explain.Facts{Claim: claim, Now: now})
		if claim.Status.SyncError != "" {
			cause = "Its last promotion failed: " + claim.Status.SyncError
		}
		p.addStuck("Sandbox", claimRow(claim, now), cause)
	}
}

func (p *overviewPage) addSessions(sessions []*v1alpha1.AgentSession, now time.Time) {
	for _, session := range sessions {
		summary := sessionRow(session, now)
		p.Sessions[summary.State]++
		if summary.State == stateStuck && p.Sessions[stateStuck] <= maxStuck {
			p.addStuck("Agent session", summary, explain.Session(explain.SessionFacts{Session: session, Now: now}).Summary)
		}
	}
}

func (p *overviewPage) addPools(pools []*v1alpha1.SandboxPool) {
	for _, pool := range pools {
		ready := v1alpha1.ReadyCondition(pool.Status.Conditions)
		shown := poolRow{
			Namespace: pool.Namespace, Name: pool.Name, Owner: cmp.Or(pool.RuntimeName(), pool.AgentName()),
			Ready: pool.Status.ReadyReplicas, Wanted: ptr.Deref(pool.Spec.Replicas, 0), Message: ready.Message,
		}
		if ready.Reason == v1alpha1.ReasonPoolFull {
			shown.Message = "Full"
		}
		p.Pools = append(p.Pools, shown)
		if explain.PoolIsStuck(pool) {
			p.addStuck("Pool", row{Namespace: pool.Namespace, Name: pool.Name, Created: pool.CreationTimestamp.Time}, ready.Reason+": "+ready.Message)
		}
	}
}

// StuckSessions returns how many agent sessions are stuck.
func (p *overviewPage) StuckSessions() int { return p.Sessions[stateStuck] }

// HasMoreStuck reports whether the lists have stuck objects that the overview leaves out.
func (p *overviewPage) HasMoreStuck() bool { return max(p.StuckClaims, p.StuckSessions()) > maxStuck }

// countUse lists every runtime that may have sandboxes, and every one that a claim or a pool names.
func countUse(runtimes []*omniav1alpha1.AgentRuntime, claims []*v1alpha1.SandboxClaim, pools []*v1alpha1.SandboxPool) []*runtimeUse {
	uses := map[types.NamespacedName]*runtimeUse{}
	useOf := func(namespace, name string) *runtimeUse {
		key := types.NamespacedName{Namespace: namespace, Name: name}
		if uses[key] == nil {
			uses[key] = &runtimeUse{NamespacedName: key}
		}
		return uses[key]
	}
	for _, runtime := range runtimes {
		if runtime.SandboxesEnabled() {
			useOf(runtime.Namespace, runtime.Name).Limit = runtime.MaxConcurrent()
		}
	}
	for _, pool := range pools {
		useOf(pool.Namespace, pool.RuntimeName()).Free += pool.Status.ReadyReplicas
	}
	for _, claim := range claims {
		switch use := useOf(claim.Namespace, claim.RuntimeName()); claimActivity(claim) {
		case stateRunning:
			use.InUse++
		case stateWaiting:
			use.Waiting++
		case stateSuspended:
			use.Suspended++
		}
	}
	// Enrolments, and the pools of Agents, belong to no runtime.
	maps.DeleteFunc(uses, func(key types.NamespacedName, _ *runtimeUse) bool { return key.Name == "" })
	return slices.SortedFunc(maps.Values(uses), func(a, b *runtimeUse) int { return cmp.Compare(a.String(), b.String()) })
}
