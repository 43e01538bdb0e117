package scenario

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/meter"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	theRequests, theReads, theWrites = "requests to our API", "reads of our etcd", "writes to our etcd"
	// rareRequest is the count for each operation below which a kind of request gets no row.
	rareRequest = 0.05
)

// usage is what the server and the gateway's pods have spent on some operations.
type usage struct {
	operations int
	cpu        time.Duration
	// counts has the requests, the reads and the writes, in all and of each kind.
	counts map[string]int
}

// addUsage adds what some work costs.
func (b *Bench) addUsage(ctx context.Context, to *usage, operations int, work func() error) error {
	cpu := meter.Profile{}
	all, err := b.during(ctx, func() error { return cpu.Add(work) })
	if err != nil {
		return err
	}
	server := all[ourServer]
	to.operations += operations
	to.cpu += server.CPU() + cpu[framework.GatewayName]
	to.count(theRequests, server.Requests(v1alpha1.SchemeGroupVersion.Group))
	to.count(theReads, server.EtcdReads())
	to.count(theWrites, server.EtcdWrites())
	return nil
}

func (u *usage) count(what string, kinds []meter.Write) {
	if u.counts == nil {
		u.counts = map[string]int{}
	}
	for _, kind := range kinds {
		u.counts[what] += kind.Asked()
		u.counts[what+": "+kind.String()] += kind.Asked()
	}
}

func (u *usage) each(total float64) float64 { return total / float64(u.operations) }

// usageRows compares the CPU time and the counts of one operation with those at lastRelease.
func usageRows(what string, ours, before usage, cpuAtMost float64) []report.Row {
	rows := []report.Row{{
		What: what, Measure: "CPU time", Unit: report.Milliseconds, Samples: ours.operations,
		Value: ours.each(measure.Milliseconds(ours.cpu)), Target: report.AtMost(cpuAtMost),
		Floor: new(before.each(measure.Milliseconds(before.cpu))), FloorName: "at " + lastRelease,
	}}
	kinds := slices.AppendSeq(slices.Collect(maps.Keys(ours.counts)), maps.Keys(before.counts))
	slices.Sort(kinds)
	for _, kind := range slices.Compact(kinds) {
		now := ours.each(float64(ours.counts[kind]))
		then := before.each(float64(before.counts[kind]))
		if max(now, then) >= rareRequest {
			rows = append(rows, report.Row{
				What: what, Measure: kind, Samples: ours.operations,
				Value: now, Floor: &then, FloorName: "at " + lastRelease,
			})
		}
	}
	return rows
}

// limitRows holds the counts of one operation against targets that are no ratios.
func limitRows(what string, ours usage, atMost map[string]float64) (rows []report.Row) {
	for _, kind := range slices.Sorted(maps.Keys(atMost)) {
		rows = append(rows, report.Row{
			What: what, Measure: "all " + kind, Samples: ours.operations,
			Value: ours.each(float64(ours.counts[kind])), Target: report.AtMost(atMost[kind]),
		})
	}
	return rows
}
