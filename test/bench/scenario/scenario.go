// Package scenario plays what the benchmark measures: agents that acquire, touch and release sandboxes, each beside the
// floor of the same path, taken in turns. It gives sections of figures; it refuses to print them, and to say whether they
// are good but by the targets beside them.
package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/report"
)

// Scenario is one thing that can be measured by itself.
type Scenario struct {
	// ID names it in flags; it is the first of its sections' too.
	ID string
	// About is what it measures, in a few words.
	About string
	// own says that it needs servers that the benchmark itself runs: it ends them, or goes past the aggregator.
	own bool
	// realNode says that it needs the local cluster's real node too.
	realNode bool
	// fakeOnly means that it creates more NetworkPolicies than the real node's network plugin can follow.
	fakeOnly bool
	// full says that only the long form plays it, unless it is asked for by its ID.
	full bool
	// play measures.
	play func(ctx context.Context, b *Bench) ([]report.Section, error)
}

// All are the scenarios in the order in which they are played.
func All() []Scenario {
	return []Scenario{
		{ID: "bound", About: "acquire of a Bound claim beside a GET of it: serial and with many callers, aggregated and direct", play: playBound},
		{ID: "touch", About: "touch within and past its throttle beside a GET and a status patch", play: playTouch},
		{ID: "waiters", About: "what acquires that wait cost others, and what each costs the server", play: playWaiters},
		{ID: "fresh", About: "a new claim to Bound and its release to all gone beside a bare Deployment, Service and NetworkPolicy, step by step", play: playFresh},
		{ID: "warm", About: "a new claim that gets a free sandbox of a pool, one at a time beside a GET, and 100 and 200 at once", play: playWarm},
		{ID: "peer", About: "cold and warm sandboxes, their writes and memory beside kubernetes-sigs/agent-sandbox", own: true, full: true, play: playPeer},
		{ID: "churn", About: "create and end for ten minutes beside agent-sandbox",
			own: true, fakeOnly: true, full: true, play: playChurn},
		{ID: "burst", About: "128 new claims at once, and how long a ready sandbox waits behind those that are still created", full: true, play: playBurst},
		{ID: "neighbour", About: "a cold start in one namespace while another asks for 500 and 5,000 sandboxes at once",
			own: true, fakeOnly: true, full: true, play: playNeighbour},
		{ID: "pod", About: "what a Deployment around its pod would cost, and how soon an evicted sandbox is back", full: true, play: playPod},
		{ID: "workspace", About: "a warm and a cold acquire with a workspace beside one without", own: true, realNode: true,
			play: withVolume(onVolume.warmAcquires, onVolume.coldAcquires)},
		{ID: "wake", About: "the acquire of a suspended sandbox beside that of a new one", own: true, realNode: true, full: true, play: withVolume(onVolume.wakes)},
		{ID: "promotion", About: "a promotion of 1,000 changed files beside cp -a in the same pod, and the whole sync call", own: true, realNode: true,
			play: withVolume(onVolume.promotions)},
		{ID: "proposal", About: "a proposal of 10 files among 20,000 and its approval, beside a sync", own: true,
			realNode: true, play: withVolume(onVolume.proposals)},
		{ID: "project", About: "time and memory to copy, compare and promote the largest project", own: true, realNode: true, full: true,
			play: withVolume(onVolume.largeProject)},
		{ID: "egress", own: true, realNode: true, play: playEgress,
			About: "a GET through the egress proxy, a change of hosts, and a warm acquire with Connections"},
		{ID: "first", About: "a first command through the gateway, with and without a pool, on the default installation", own: true, realNode: true, full: true,
			play: whenInstalled(part{play: installed.coldStarts}, part{[]string{fmt.Sprint("--pool=", poolSize)}, installed.warmStarts})},
		{ID: "volume", About: "a first command from a pool with a data volume of 1 GiB, beside one without", own: true,
			realNode: true, full: true, play: whenInstalled(part{[]string{fmt.Sprint("--pool=", poolSize)}, installed.dataVolume})},
		{ID: "work", About: "kubectl sandbox work on a repository of 2,000 files, beside a cold start", own: true,
			realNode: true, full: true, play: whenInstalled(part{play: installed.work})},
		{ID: "further", About: "further commands through the gateway, of one conversation and of 200, on the default installation", own: true, realNode: true,
			full: true, play: whenInstalled(part{[]string{"--gateway-only"}, installed.furtherCommands})},
		{ID: "calllog", About: "a command through a gateway with the log of calls, beside one without", own: true,
			realNode: true, full: true, play: whenInstalled(part{play: installed.callLog})},
		{ID: "tasks", About: "300 short tasks in new and reused pods, beside plain pods and agent-sandbox", own: true,
			realNode: true, full: true, play: whenInstalled(part{[]string{"--gateway-only"}, installed.tasks})},
		{ID: "requests", About: "the requests and CPU time of a task, a cold sandbox and a busy conversation",
			own: true, realNode: true, full: true, play: playRequests},
		{ID: "images", About: "short tasks in reused pods that change their image, beside one image and a cold start",
			own: true, realNode: true, full: true,
			play: whenInstalled(part{[]string{"--gateway-only"}, installed.tasksInImages})},
		{ID: "groups", About: "the start of a group of three, beside three unrelated sandboxes",
			own: true, realNode: true, full: true, play: whenInstalled(part{play: installed.groups})},
		{ID: "fullroot", About: "a first command in a requested image, and a command as another user, on the default installation",
			own: true, realNode: true, full: true,
			play: whenInstalled(part{imageFlags, installed.requestedImages}, part{play: installed.otherUser})},
		{ID: "network", About: "a cold start and a download with a transparent network, beside the proxy variables",
			own: true, realNode: true, full: true, play: whenInstalled(part{play: installed.transparentNetwork})},
		{ID: "snapshots", About: "snapshots and forks beside a cold start and tar with zstd, on the default installation",
			own: true, realNode: true, full: true, play: whenInstalled(snapshotParts()...)},
		{ID: "streams", About: "large files, folders, endless output and a key press through the gateway, on the default installation", own: true, realNode: true,
			full: true, play: whenInstalled(part{streamsFlags, installed.streams})},
		{ID: "python", About: "one command and 400 at once from Python, beside the package of an earlier release", own: true,
			realNode: true, full: true, play: whenInstalled(part{play: installed.python})},
		{ID: "e2b", About: "a create, a command and code by E2B's SDKs, on the default installation", own: true, realNode: true, full: true,
			play: whenInstalled(part{[]string{fmt.Sprint("--pool=", poolSize)}, installed.e2b})},
		{ID: "ui", About: "the first view of kubectl sandbox ui with 5,000 claims beside kubectl get, and how soon a change shows", own: true, play: playUI},
		{ID: "session", About: "an agent session to Running in both modes, what its verdict costs, and its memory beside a claim's", own: true, play: playSession},
		{ID: "enrolment", About: "a key press in an enrolment's view beside one sent to its pod, and the browser's size", own: true, realNode: true, full: true, play: playEnrolment},
		{ID: "queue", About: "a freed slot to the next waiter Bound with a hundred claims Queued", play: playQueue},
		{ID: "standing", About: "many at once and Poisson loads; the serial ones, memory, idleness, start and failover with many claims standing", own: true, play: playStanding},
		{ID: "default", About: "new claims in parallel at kube-controller-manager's default rate", own: true, full: true, play: playDefault},
		{ID: "large", About: "calls among 20,000 sandboxes beside 200, and what each program needs to hold them",
			own: true, fakeOnly: true, full: true, play: playLarge},
	}
}

// IDs are the scenarios' names.
func IDs() []string {
	var out []string
	for _, s := range All() {
		out = append(out, s.ID)
	}
	return out
}

// Play plays the scenarios whose IDs are given, or all, and gives the sections of those that were played to their end.
func (b *Bench) Play(ctx context.Context, only []string) ([]report.Section, error) {
	var out []report.Section
	for _, s := range All() {
		if len(only) > 0 && !slices.Contains(only, s.ID) {
			continue
		}
		if reason := b.skipReason(s, only); reason != "" {
			out = append(out, report.Section{ID: s.ID, Title: s.About, NotMeasured: reason})
			continue
		}
		began := time.Now()
		b.say("%-10s %s", s.ID, s.About)
		sections, err := s.play(ctx, b)
		out = append(out, sections...)
		if err != nil {
			return out, fmt.Errorf("%s: %w", s.ID, err)
		}
		b.say("%-10s done in %s", s.ID, time.Since(began).Round(100*time.Millisecond))
	}
	return out, nil
}

// skipReason returns why this run does not measure a scenario, or "" if it does.
func (b *Bench) skipReason(s Scenario, only []string) string {
	switch {
	case s.full && !b.full && len(only) == 0:
		return "the short form leaves it out: ask for it with -only=" + s.ID + ", or for the long form"
	case s.own && b.Servers == nil:
		return "it needs servers that the benchmark itself starts and ends: run it on the local cluster"
	case s.realNode && !b.Info.RealNode:
		return "it needs the real node"
	case s.fakeOnly && b.Info.RealNode:
		return "it needs a cluster without the real node: give REAL=false"
	}
	return ""
}

// Check gives an error if one of the IDs is no scenario's.
func Check(ids []string) error {
	for _, id := range ids {
		if !slices.Contains(IDs(), id) {
			return fmt.Errorf("there is no scenario %q: choose from %s", id, strings.Join(IDs(), ", "))
		}
	}
	return nil
}
