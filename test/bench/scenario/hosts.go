package scenario

import (
	"context"
	"errors"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	hostsTurns, hostsWarmUp = 100, 2
	theEmptied, theNarrowed = "emptying a list of hosts", "narrowing the Connection"
)

func (f *field) hostChanges(ctx context.Context, tracker *framework.Tracker) (report.Section, error) {
	section := report.Section{ID: "egress-hosts", Title: "A change of hosts, on the real node",
		About: "The list counts until both replicas of the proxy have confirmed it, and the Connection until one " +
			"refuses a request. Each directly follows another change, so it waits for the proxy's next poll."}
	claim, egress, err := f.connected(ctx, connectedTools, "sandbox-tools")
	if err != nil {
		return section, err
	}
	sandbox := sandboxclient.New(f.agent.SandboxV1alpha1(), f.namespace).
		Found(f.runtime, &v1alpha1.SandboxInfo{ClaimName: claim.ClaimName, ClaimUID: claim.ClaimUID})
	proxied := egress.Via(0).Client()

	empty := func(ctx context.Context, _ int) (time.Duration, error) {
		began := time.Now()
		err := sandbox.SetHosts(ctx)
		took := time.Since(began)
		if err == nil && (reachesTracker(proxied) || reachesTracker(egress.Via(1).Client())) {
			return 0, errors.New("the sandbox still reaches its host")
		}
		return took, errors.Join(err, sandbox.SetHosts(ctx, framework.TrackerHost))
	}
	narrow := func(ctx context.Context, _ int) (time.Duration, error) {
		began := time.Now()
		err := f.allowOnly(ctx, tracker, "HEAD", proxied)
		took := time.Since(began)
		return took, errors.Join(err, f.allowOnly(ctx, tracker, "GET", proxied))
	}
	times, err := measure.InTurns(ctx, hostsWarmUp, f.turns(hostsTurns),
		measure.Path{Name: theEmptied, Take: empty}, measure.Path{Name: theNarrowed, Take: narrow})
	if err != nil {
		return section, err
	}
	section.Rows = append(beside(theEmptied, times[0], theNarrowed, times[1], targets{}), report.Row{
		What: theEmptied, Measure: "in force at p99", Unit: report.Milliseconds,
		Value: measure.Milliseconds(times[0].At(0.99)), Target: report.AtMost(1000),
	})
	return section, nil
}
