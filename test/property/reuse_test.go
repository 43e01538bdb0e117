package property

import (
	"errors"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/judge"
)

// resetClock undoes the leaps of earlier worlds. Pods are dated by the machine's clock, and would be too old for reuse.
func (w *world) resetClock(rt *rapid.T) {
	for _, server := range w.running() {
		if err := errors.Join(server.RemoveEndpoint(w.ctx), server.Stop()); err != nil {
			rt.Fatalf("stopping server %d: %v", server.Index, err)
		}
	}
	w.clock.SetTime(time.Now())
	w.startAll(rt)
	w.events.newLeader()
}

// settingsOf gives each session its own image in a world with reuse.
func (w *world) settingsOf(k key) *v1alpha1.SandboxSettings {
	if !w.reuse || judge.SandboxOf(k.Handle) != "shell" {
		return nil
	}
	return &v1alpha1.SandboxSettings{Image: framework.NamedImages[slices.Index(sessions, k.Session)]}
}

// endTask ends a claim once its pod is ready, and acquires another. By chance alone, few pods would change hands.
func (w *world) endTask(rt *rapid.T) {
	w.settle(rt, "before a task ends")
	claims, _ := w.events.Now()
	for _, name := range slices.Sorted(maps.Keys(claims)) {
		if claims[name].BoundTo != nil {
			w.deleteOne(claims[name], w.server(rt), metav1.DeletePropagationBackground)()
			break
		}
	}
	w.acquireOne(rt)()
}
