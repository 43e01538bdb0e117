package workspace

import (
	"strconv"
	"time"

	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// Results of a workspace pod.
const (
	resultAnswered = "answered"
	resultKilled   = "killed"
	resultRefused  = "refused"
)

// lateAfter is after how long a removal or a promotion counts as overdue.
const lateAfter = 5 * time.Minute

var (
	pods = metrics.Counter("workspace_pods_total",
		"Workspace pods by command (check, remove, promote) and result: answered, killed (it ended without an answer), refused (it could not be created).", "command", "result")

	unownedDesc = metrics.Desc("workspace_unowned_directories",
		"Directories of sandboxes, sessions and promotions that no object owns, as each namespace's last removal found them. They are never removed.")
	overdueDesc = metrics.Desc("workspace_overdue",
		"What has waited for more than five minutes, by command: remove (directories) and promote (ProjectVersions).", "command")
	proposalsDesc = metrics.Desc("proposals_pending",
		"Proposals that wait for a decision, by namespace, by project, and by whether they are about to expire.", "project_namespace", "project", "expiring")
	gauges = setup.NewGauges(unownedDesc, overdueDesc, proposalsDesc)
)

func init() {
	// Each series exists from the start: otherwise rate() misses its first increase.
	for _, command := range []string{task.CommandCheck, task.CommandRemove, task.CommandPromote} {
		for _, result := range []string{resultAnswered, resultKilled, resultRefused} {
			pods.WithLabelValues(command, result)
		}
	}
}

func countPod(command string, answer *task.Answer) {
	result := resultAnswered
	if answer == nil {
		result = resultKilled
	}
	pods.WithLabelValues(command, result).Inc()
}

// count counts what is overdue in the namespace.
func (p *pass) count() {
	var unremoved, unpromoted int64
	for _, directory := range p.files.Removable() {
		p.requeueIn(resync)
		if p.files.Now.Sub(directory.Owner.GetDeletionTimestamp().Time) > lateAfter {
			unremoved++
		}
	}
	for _, version := range p.files.Versions {
		if !version.Status.Phase.Ended() && p.files.Now.Sub(version.Status.QueuedAt.Time) > lateAfter {
			unpromoted++
		}
	}
	p.unremoved.Store(unremoved)
	p.unpromoted.Store(unpromoted)
	p.countProposals()
}

// collect sums the figures of all namespaces.
func (r *Reconciler) collect(set setup.SetGauge) {
	var unowned, unremoved, unpromoted int64
	for namespace, remembered := range r.memories.Range {
		of := remembered.(*memory)
		unowned, unremoved, unpromoted = unowned+of.unowned.Load(), unremoved+of.unremoved.Load(), unpromoted+of.unpromoted.Load()
		for group, count := range ptr.Deref(of.proposals.Load(), nil) {
			set(proposalsDesc, float64(count), namespace.(string), group.project, strconv.FormatBool(group.expiring))
		}
	}
	set(unownedDesc, float64(unowned))
	set(overdueDesc, float64(unremoved), task.CommandRemove)
	set(overdueDesc, float64(unpromoted), task.CommandPromote)
}
