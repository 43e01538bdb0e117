package scenario

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

// tasksInImages measures reused pods that change their image.
func (n installed) tasksInImages(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "images", Title: "Short tasks in other images",
		About: "The class is that of init --evaluations --reuse --no-network, and requests 30m of CPU. " +
			"All images are on the node, and are one busybox under 300 names. A task runs true in sh five times. " +
			"A first command includes its acquire."}
	if err := n.loadTaskImages(ctx, tasksInBurst); err != nil {
		return section, err
	}
	r, err := n.withMachines(ctx, "evaluations", append(imageFlags, "--evaluations", "--reuse", "--no-network")...)
	if err != nil {
		return section, err
	}
	r.caller.Client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: tasksAtOnce}}
	if err := n.makeRoom(ctx, r.runtime, "30m"); err != nil {
		return section, err
	}
	const changed, cold = "a first command in another image, from a free pod", "a cold start"
	times, err := measure.InTurns(ctx, coldWarmUp, n.turns(coldTurns),
		r.firstInNewImage(changed, true), r.firstInNewImage(cold, false))
	if err != nil {
		return section, err
	}
	section.Rows = beside(changed, times[0], cold, times[1], targets{p50: report.AtMost(0.6)})
	row, err := n.compareBursts(ctx, []taskBurst{
		{name: "reused pods of changing images", task: r.tasksIn(newImage), reuse: true},
		{name: "reused pods of one image", task: r.tasksIn(always(requestedImage)), reuse: true},
	})
	if err == nil {
		section.Rows = append(section.Rows, row(0, 1, 0.7))
	}
	return section, err
}

func (r runtimeCaller) firstInNewImage(name string, fromFreePod bool) measure.Path {
	return measure.Path{Name: name, Take: func(ctx context.Context, turn int) (time.Duration, error) {
		session := numbered("cold", turn)
		if fromFreePod {
			session = numbered("changed", turn)
			_, taskErr := r.task(ctx, session+"-before", "", 0)
			_, err := r.in.Kubectl(ctx, "wait", "sbx", "--all", "--namespace", r.in.namespace,
				"--for=jsonpath={.status.use.number}=1")
			if err := errors.Join(taskErr, err); err != nil {
				return 0, err
			}
		}
		if err := desynchronize(ctx); err != nil {
			return 0, err
		}
		took, err := r.task(ctx, session, newImage(turn), 1)
		return took, errors.Join(err, r.in.endBurst(ctx, taskBurst{reuse: true}))
	}}
}
