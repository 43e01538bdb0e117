package plugin

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
)

func TestWhy_APendingClaim_SaysWhetherItsClassHasChanged(t *testing.T) {
	for image, changed := range map[string]bool{"typo": false, "corrected": true} {
		w := newWorld(t)
		w.claim.Status.Phase = v1alpha1.PhasePending
		w.claim.Spec.ClassRef = v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: "shell"}
		w.others[0].(*v1alpha1.Sandbox).Spec.Class.Image = "typo"
		w.others = append(w.others, &v1alpha1.SandboxClass{ObjectMeta: named("shell"), Spec: v1alpha1.SandboxClassSpec{Image: image}})
		_, out := w.run("why a")
		assert.Equal(t, changed, strings.Contains(out, "SandboxClass shell, which has changed since"), out)
	}
}

func TestWhy_AClaimWithSettings_ShowsThem_AndBlamesOnlyARealChangeOfItsClass(t *testing.T) {
	settings := v1alpha1.SandboxSettings{
		Image: "registry.example.com/task:1", Memory: new(resource.MustParse("2Gi")), NoNetwork: true,
	}
	for name, change := range map[string]func(*world, *v1alpha1.SandboxClassSpec){
		"the same class":  func(*world, *v1alpha1.SandboxClassSpec) {},
		"no Sandbox yet":  func(w *world, _ *v1alpha1.SandboxClassSpec) { w.claim.Status.SandboxName = "" },
		"a changed class": func(_ *world, class *v1alpha1.SandboxClassSpec) { class.WorkingDir = "/app" },
	} {
		w := newWorld(t)
		class := &v1alpha1.SandboxClass{ObjectMeta: named("shell")}
		class.Spec = v1alpha1.SandboxClassSpec{Image: "own", Egress: &v1alpha1.Egress{DNS: true}}
		class.Spec.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")}
		w.claim.Status.Phase = v1alpha1.PhasePending
		w.claim.Spec.ClassRef = v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: "shell"}
		w.claim.Spec.Settings = &settings
		w.others[0].(*v1alpha1.Sandbox).Spec.Class = *sandboxspec.WithSettings(&class.Spec, settings)
		w.others = append(w.others, class)
		change(w, &class.Spec)

		_, out := w.run("why a")
		assert.Regexp(t, `Image: +registry.example.com/task:1\n +Size: +memory 2Gi.*\n +May reach: nothing, because`, out, name)
		assert.Equal(t, name == "a changed class", strings.Contains(out, "which has changed since"), out)
	}
}

func endedEvent(t *testing.T, claim, uid, session, cause string, at time.Time) *corev1.Event {
	text, err := json.Marshal(accounting.Record{
		Claim: claim, UID: types.UID(uid), Session: session, CreatedBy: "ann", Cause: cause, Message: "of \x1b[2J",
		EndedAt: at, Limits: accounting.Size{CPU: 0.5, MemoryBytes: 512 << 20},
	})
	require.NoError(t, err)
	event := &corev1.Event{ObjectMeta: named(claim + "." + uid)}
	event.InvolvedObject = corev1.ObjectReference{Kind: v1alpha1.SandboxClaimKind, Name: claim, UID: types.UID(uid)}
	event.Labels = map[string]string{v1alpha1.LabelSession: session}
	event.Annotations = map[string]string{v1alpha1.AnnotationRecord: string(text)}
	return event
}

func TestWhy_WhatHasEnded_IsExplainedByItsLastEvent_UnlessItExistsAgain(t *testing.T) {
	now := time.Now()
	const idle = `^Claim gone has ended \(Idle\)(?s:.*)Creator: +ann(?s:.*)0.5 CPU, 512Mi memory(?s:.*)`
	for name, want := range map[string]string{
		"gone":    idle + "Earlier: +gone.*Released",
		"chat":    idle + "Earlier: +gone.*Released",
		"first":   `^Claim gone has ended \(Released\)`,
		"a":       "^Bound",
		"s":       "^Bound",
		"fix":     "^Agent session fix has been deleted(?s:.*)Completed.*it exited",
		"ags/fix": "^Agent session fix has been deleted",
		"never":   "has no claim never",
	} {
		w := newWorld(t)
		w.others = append(w.others, endedEvent(t, "gone", "second", "chat", "Idle", now),
			endedEvent(t, "gone", "first", "chat", "Released", now.Add(-time.Minute)),
			endedEvent(t, "a", "earlier", "s", "Idle", now),
			&corev1.Event{ObjectMeta: named("fix.1"), Reason: "Completed", Message: "it exited",
				InvolvedObject: corev1.ObjectReference{Kind: v1alpha1.AgentSessionKind, Name: "fix"}})
		_, out := w.run("why " + name)
		assert.Regexp(t, want, out, name)
		assert.NotContains(t, out, "\x1b")
	}
}
