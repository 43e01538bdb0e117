// Package diskguard keeps a sandbox's files within their limits, so that the kubelet does not evict the pod. An emptyDir
// has no quota, so the guard has to add up the files. It does that only when the node's disk has filled up by as much as
// the sandbox has left, and otherwise rarely.
package diskguard

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/disklimit"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	// maxGrowth is how many bytes commands are assumed to write in a millisecond at most.
	maxGrowth = 2 << 20
	// The pause between two looks at the node's disk is the time in which commands could take what is left, within
	// these bounds.
	minPause, maxPause = 20 * time.Millisecond, time.Second
	// A measurement is followed by a pause of so many times its duration, if the node's disk fills up and if it does not.
	urgentFactor, routineFactor = 4, 50
	// routineInterval catches what the node's disk does not show, because others have freed space at the same time.
	routineInterval = 10 * time.Second
	// patience is how long a result waits for a measurement. After that, the next result has the notice.
	patience = 200 * time.Millisecond
)

// Guard enforces the limits of one sandbox. A nil Guard has none.
type Guard struct {
	disk     disk
	enforcer enforcer
	begun    sync.Once
	checks   singleflight.Group
	// wake has a value once the tool server itself has written a file.
	wake chan struct{}
	full atomic.Bool

	mu sync.Mutex
	// last is the latest measurement, which began at measuredAt.
	last       usage
	measuredAt time.Time
	took       time.Duration
	// grown is by how much the node's disk has filled up since then, and free what it had left at the last look.
	grown int64
	free  []int64
	// unreported describes what the guard has done since the last notice.
	unreported []string
}

// New returns nil if there are no limits.
func New(limits []disklimit.Limit) *Guard {
	if len(limits) == 0 {
		return nil
	}
	g := &Guard{disk: disk{limits}, wake: make(chan struct{}, 1)}
	g.enforcer = enforcer{disk: g.disk, report: g.report}
	g.last = g.disk.empty()
	g.free = g.disk.freeOnNode()
	return g
}

// Run guards until ctx ends. It does not look at the disk of an idle sandbox.
func (g *Guard) Run(ctx context.Context) {
	started := process.Starts()
	for ctx.Err() == nil {
		if process.Alone() && !g.awaitActivity(ctx, started) {
			continue
		}
		g.begin()
		for until := time.Now().Add(maxPause); time.Now().Before(until) && ctx.Err() == nil; {
			time.Sleep(g.pause())
			if g.isDue(false) {
				<-g.check()
			}
		}
	}
}

// begin has the files that exist before the sandbox's first activity count as safe, such as those of a snapshot.
func (g *Guard) begin() {
	g.begun.Do(func() { g.enforcer.safeAt = time.Now().Add(-clockSlack) })
}

// awaitActivity returns false after a while, so that the caller can look for the processes of kubectl exec.
func (g *Guard) awaitActivity(ctx context.Context, started <-chan struct{}) bool {
	select {
	case <-started:
		return true
	case <-g.wake:
		return true
	case <-time.After(maxPause):
	case <-ctx.Done():
	}
	return false
}

func (g *Guard) pause() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return min(max(time.Duration((g.last.available()-g.grown)/maxGrowth)*time.Millisecond, minPause), maxPause)
}

// isDue looks at the node's disk, and reports whether the files should be added up.
func (g *Guard) isDue(forResult bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.noteGrowth()
	age := time.Since(g.measuredAt)
	if g.grown > g.last.available() {
		return forResult && g.took < patience || age >= (1+urgentFactor)*g.took
	}
	return !forResult && age >= max(routineInterval, routineFactor*g.took)
}

// noteGrowth needs the lock.
func (g *Guard) noteGrowth() {
	free := g.disk.freeOnNode()
	var most int64
	for i := range free {
		most = max(most, g.free[i]-free[i])
	}
	g.grown += most
	g.free = free
}

// check measures and enforces in the background. Concurrent callers share one check.
func (g *Guard) check() <-chan singleflight.Result {
	return g.checks.DoChan("", func() (any, error) {
		g.begin()
		for again := true; again; {
			began := time.Now()
			g.mu.Lock()
			g.noteGrowth()
			g.grown = 0
			g.mu.Unlock()
			use := g.disk.measure()
			g.mu.Lock()
			g.last = use
			g.measuredAt = began
			g.took = time.Since(began)
			g.mu.Unlock()
			g.full.Store(use.fullest().excess() > 0)
			again = g.enforcer.enforce(use, began)
		}
		return nil, nil
	})
}

func (g *Guard) report(sentence string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.unreported = append(g.unreported[max(len(g.unreported)-maxUnreported+1, 0):], sentence)
}

// maxUnreported bounds a notice.
const maxUnreported = 4

// AddTo adds to the notice of a result, which may be empty, that a disk is full and what the guard has done about it.
func (g *Guard) AddTo(notice string) string {
	if g == nil {
		return notice
	}
	if g.full.Load() || g.isDue(true) { // the command may have freed space, or filled the disk
		select {
		case <-g.check():
		case <-time.After(patience):
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	sentences := append([]string{notice}, g.unreported...)
	g.unreported = nil
	if fullest := g.last.fullest(); fullest.excess() > 0 {
		sentences = append(sentences, fmt.Sprintf("The disk is full: %s. Remove files, because commands that write more "+
			"are killed.", fullest))
	}
	return strings.TrimSpace(strings.Join(sentences, " "))
}

// Refusal returns why the tool server must not add to a file; empty if it may.
func (g *Guard) Refusal(file string) string {
	select {
	case g.wake <- struct{}{}:
	default:
	}
	if !g.full.Load() {
		return ""
	}
	if _, full := g.fullAt(file); !full {
		return ""
	}
	<-g.check() // files may have been removed
	if area, full := g.fullAt(file); full {
		return fmt.Sprintf("the disk is full: %s: remove files", area)
	}
	return ""
}

func (g *Guard) fullAt(file string) (area, bool) {
	g.mu.Lock()
	last := g.last
	g.mu.Unlock()
	for _, a := range last {
		if a.excess() > 0 && g.disk.counts(a.Limit, file) {
			return a, true
		}
	}
	return area{}, false
}
