package scenario

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	// The first turn has the pods that start while the node is probed, and the first pod of each image.
	imageWarmUp           = 1
	imageTurns            = 9
	userTurns, userWarmUp = 500, 20

	fullRootRuntime = "full-root"
	// taskImages is the repository of one small image with many tags.
	taskImages     = "sandbox.omnia/task"
	ownImage       = taskImages + ":own"
	requestedImage = taskImages + ":requested"

	theOwnImage = "the class's own image"
)

var imageFlags = []string{"--image=" + ownImage, "--images=" + taskImages}

// newImage returns the name of an image that no earlier turn has used.
func newImage(turn int) string { return numbered(taskImages+":new", turn) }

// loadTaskImages gives all names the same content, so that their times differ only by what the server does.
func (n installed) loadTaskImages(ctx context.Context, turns int) error {
	busybox, err := n.DebianProgram(ctx, "busybox-static", "busybox")
	if err != nil {
		return err
	}
	spec := image.Spec{
		Reference: ownImage, Aliases: []string{requestedImage}, Binary: busybox,
		Env: []string{"PATH=/bin"}, Links: map[string]string{"/bin/sh": "/busybox"},
	}
	for turn := range turns {
		spec.Aliases = append(spec.Aliases, newImage(turn))
	}
	return n.LoadImage(ctx, filepath.Join(n.Info.Dir, "images", "task.tar"), spec)
}

// withFullRoot adds a runtime with a full-root class that allows the task images, and returns its caller.
func (n installed) withFullRoot(ctx context.Context) (runtimeCaller, error) {
	if err := n.loadTaskImages(ctx, imageWarmUp+n.turns(imageTurns)); err != nil {
		return runtimeCaller{}, err
	}
	return n.withMachines(ctx, fullRootRuntime, imageFlags...)
}

// withMachines adds a runtime with a full-root class and these further flags of init, and returns its caller.
func (n installed) withMachines(ctx context.Context, runtime string, flags ...string) (runtimeCaller, error) {
	_, err := n.Kubectl(ctx, "label", "--overwrite", "namespace", n.namespace, "pod-security.kubernetes.io/enforce=baseline")
	if err != nil {
		return runtimeCaller{}, err
	}
	if err := n.init(ctx, runtime, append([]string{"--full-root"}, flags...)...); err != nil {
		return runtimeCaller{}, err
	}
	caller, err := n.callerOf(ctx, runtime)
	return runtimeCaller{n, runtime, caller}, err
}

// runtimeCaller calls the gateway for one runtime. A full-root sandbox would refuse a direct call from the node.
type runtimeCaller struct {
	in      installed
	runtime string
	caller  framework.ToolCaller
}

// acquire returns the sandbox of a session. An empty image means the class's own.
func (r runtimeCaller) acquire(ctx context.Context, session, image string) (framework.Streams, error) {
	return r.caller.StreamsIn(ctx, r.in.url(r.runtime, session, initSandbox), image)
}

// firstCommand returns a measurement of an acquire and a command, in the image of each turn.
func (r runtimeCaller) firstCommand(name string, imageOf func(turn int) string) measure.Path {
	return measure.Path{Name: name, Take: func(ctx context.Context, turn int) (time.Duration, error) {
		session, began := numbered(r.runtime, turn), time.Now()
		sandbox, err := r.acquire(ctx, session, imageOf(turn))
		if err == nil {
			_, err = sandbox.RunAs(ctx, "", "", "-c", "true")
		}
		return time.Since(began), errors.Join(err, r.in.forget(ctx, session))
	}}
}

func always(image string) func(int) string { return func(int) string { return image } }

// requestedImages measures cold starts in an image that the request names.
func (n installed) requestedImages(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "fullroot-image", Title: "A first command in a requested image",
		About: "An acquire and the command true, through the gateway and without a pool. All images are on the node, " +
			"and are one busybox under several names. Without root, the first pod of each image has the init container add-user."}
	fullRoot, err := n.withFullRoot(ctx)
	if err != nil {
		return section, err
	}
	const requested, again, first = "full root, a requested image", "without root, a requested image", "without root, its first pod"
	times, err := measure.InTurns(ctx, imageWarmUp, n.turns(imageTurns), desynchronized([]measure.Path{
		fullRoot.firstCommand(theOwnImage, always("")), fullRoot.firstCommand(requested, always(requestedImage)),
	})...)
	if err != nil {
		return section, err
	}
	section.Rows = beside(requested, times[1], theOwnImage, times[0], targets{p50: report.AtMost(1.2)})

	ordinary := runtimeCaller{n, n.runtime, n.caller}
	times, err = measure.InTurns(ctx, imageWarmUp, n.turns(imageTurns), desynchronized([]measure.Path{
		ordinary.firstCommand(theOwnImage, always("")), ordinary.firstCommand(again, always(requestedImage)),
		ordinary.firstCommand(first, newImage),
	})...)
	if err != nil {
		return section, err
	}
	section.Rows = append(section.Rows,
		beside(again, times[1], theOwnImage, times[0], targets{p50: report.AtMost(1.2)})[0],
		beside(first, times[2], theOwnImage, times[0], targets{})[0])
	return section, nil
}

// otherUser measures commands of two users in one sandbox.
func (n installed) otherUser(ctx context.Context) (report.Section, error) {
	const what, floor = "a command as another user", "as root, with no user named"
	section := report.Section{ID: "fullroot-user", Title: "A command as another user",
		About: "The command is true, through the gateway, in one full-root sandbox."}
	fullRoot, err := n.withFullRoot(ctx)
	if err != nil {
		return section, err
	}
	sandbox, err := fullRoot.acquire(ctx, "users", "")
	if err != nil {
		return section, err
	}
	_, err = sandbox.RunAs(ctx, "", "", "-c", "echo other:x:1001:1001::/:/bin/sh >>/etc/passwd; echo other:x:1001: >>/etc/group")
	if err := errors.Join(err, pause(ctx, quietAfterPods/4)); err != nil {
		return section, err
	}
	if id, err := sandbox.RunAs(ctx, "other", "", "-c", "id -u"); err != nil || id != "1001\n" {
		return section, errors.Join(fmt.Errorf("the other user has the ID %q and not 1001", id), err)
	}
	as := func(name, user string) measure.Path {
		return measure.Timed(name, func(ctx context.Context, _ int) error {
			_, err := sandbox.RunAs(ctx, user, "", "-c", "true")
			return err
		})
	}
	times, err := measure.InTurns(ctx, userWarmUp, n.turns(userTurns), as(what, "other"), as(floor, ""))
	if err != nil {
		return section, err
	}
	added := measure.Milliseconds(times[0].At(0.5) - times[1].At(0.5))
	section.Rows = append(beside(what, times[0], floor, times[1], targets{}),
		report.Row{What: what, Measure: "added at p50", Unit: report.Milliseconds, Value: added, Target: report.AtMost(2)})
	return section, nil
}
