package agentsession_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession/sessiontest"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// life is a session with the world around it. Words say what happens to them.
type life struct {
	agentsession.Facts
	s     *v1alpha1.AgentSession
	steps []agentsession.Step
}

func (l *life) assess(assessed lifecycle.Assessment) {
	lifecycle.SetAssessment(l.Sandbox, assessed, l.Now)
}

func (l *life) exit(code int32) {
	l.Exit = &v1alpha1.SandboxExit{Code: &code, Reason: v1alpha1.ReasonExited, At: metav1.Time{Time: l.Now}, StartedAt: &metav1.Time{Time: began}}
}

var happenings = map[string]func(*life){
	"pass":  (*life).pass,
	"ready": func(l *life) { l.assess(lifecycle.Assess(lifecycle.Observed{Routed: true})) },
	"pulling": func(l *life) {
		l.assess(lifecycle.Assess(lifecycle.Observed{Pod: lifecycle.PodObserved{WaitingReason: "ErrImagePull"}}))
	},
	"rejected": func(l *life) { l.assess(lifecycle.Assess(lifecycle.Observed{Obstacle: lifecycle.Rejected("no")})) },
	"rest":     func(l *life) { l.assess(lifecycle.Suspension(true)) },
	"exit0":    func(l *life) { l.exit(0) },
	"exit1":    func(l *life) { l.exit(1) },
	"evicted":  func(l *life) { l.Exit = lifecycle.Disruption("evicted", l.Now) },
	"lost":     func(l *life) { l.Sandbox = nil },
	"unbuilt":  func(l *life) { l.Sandbox, l.s.Status.SandboxName = nil, "" },
	"restored": func(l *life) { l.StoreSince = l.Now },
	"suspend":  func(l *life) { l.s.Spec.Suspend = true },
	"resume":   func(l *life) { l.s.Spec.Suspend = false },
	"lift":     func(l *life) { l.Revocations = nil },
	"forked":   func(l *life) { l.BeingForked = true },
	"activity": func(l *life) { l.s.Status.LastActivityAt = agentsession.Stamp(l.Now) },
	"delete":   func(l *life) { l.s.DeletionTimestamp = cmp.Or(l.s.DeletionTimestamp, &metav1.Time{Time: l.Now}) },
	"fetched": func(l *life) {
		l.s.Status.Bootstrap = &v1alpha1.SessionBootstrap{BootstrappedAt: *agentsession.Stamp(l.Now)}
	},
	"report": func(l *life) {
		l.s.Status.Reported = &v1alpha1.ReportedResult{AgentSessionResultSpec: v1alpha1.AgentSessionResultSpec{Result: v1alpha1.ResultSucceeded}, At: *agentsession.Stamp(l.Now)}
	},
}

// happen takes one of the happenings, a time to pass, or the action of a revocation. Each takes a second.
func (l *life) happen(word string) {
	if passes, err := time.ParseDuration(word); err == nil {
		l.Now = l.Now.Add(passes)
	} else if happens := happenings[word]; happens != nil {
		happens(l)
	} else {
		l.Revocations = append(l.Revocations, *sessiontest.Revocation(v1alpha1.RevocationAction(word), l.Now))
	}
	l.Now = l.Now.Add(time.Second)
}

// pass does what the controller does.
func (l *life) pass() {
	if l.steps = nil; l.s.Ended() {
		return
	}
	v, step := agentsession.Next(l.s, l.Facts)
	if step == agentsession.StepRenew || step == agentsession.StepResume {
		agentsession.RecordToken(l.s, agentapi.Token{ExpiresAt: l.Now.Add(time.Duration(agentsession.GrantOf(l.s, 15*time.Minute, l.Now).TTLSeconds) * time.Second)}, "", l.Now)
		l.Sandbox.Spec.OperatingMode, l.steps = v1alpha1.OperatingRunning, []agentsession.Step{step}
	}
	if agentsession.SetStatus(l.s, v, l.Facts); agentsession.Stops(l.s) && l.Sandbox != nil {
		l.Sandbox.Spec.OperatingMode = v1alpha1.OperatingSuspended
	}
}

func live(t *testing.T, story string, changes ...sessiontest.Change) *life {
	t.Helper()
	l := &life{Facts: agentsession.Facts{Now: began, ReportsUsage: true}}
	l.s, l.Sandbox = sessiontest.Started("a", changes...)
	l.assess(lifecycle.Assess(lifecycle.Observed{}))
	for word := range strings.FieldsSeq(story) {
		l.happen(word)
	}
	return l
}

func (l *life) String() string {
	out := fmt.Sprintf("%s %s", l.s.Status.Phase, agentsession.Reason(l.s))
	if outcome := l.s.Status.Outcome; outcome != nil {
		out += fmt.Sprintf(": %s %s", outcome.Result, outcome.Reason)
	}
	return out
}

func TestNext(t *testing.T) {
	const asleep, idle = "ready activity pass suspend pass rest ", "ready activity pass 15m pass rest "
	for story, want := range map[string]string{
		"pulling":                             "Provisioning ImagePullBackOff",
		"Block":                               "Provisioning Blocked",
		"suspend":                             "Suspended SuspendRequested",
		"ready":                               "Running Running",
		"unbuilt suspend pass resume":         "Provisioning Creating",
		"ready pass Suspend":                  "Suspended SuspendRequested",
		"ready pass Block":                    "Running Running",
		"ready pass 50m":                      "Running Running",
		"ready activity pass 14m":             "Running Running",
		"activity 20m ready pass":             "Running Running",
		"ready pass suspend pass resume":      "Suspended Resuming",
		idle + "1m":                           "Suspended Idle",
		idle + "activity 20m":                 "Suspended Resuming",
		asleep + "activity":                   "Suspended SuspendRequested",
		asleep + "Suspend resume":             "Suspended SuspendRequested",
		asleep + "forked resume":              "Suspended BeingForked",
		asleep + "Block resume":               "Suspended Blocked",
		asleep + "30m resume pass ready pass": "Running Running",
	} {
		assert.Equal(t, want, live(t, story+" pass", sessiontest.Workspace).String(), story)
	}
	assert.Equal(t, "Running Running", live(t, "ready activity pass 50m pass").String(), "without a workspace")
}

func TestSetStatus_WhatDoesNotBecomeReadyByItself_IsStalled_UnlessItIsReadyAtRest(t *testing.T) {
	const asleep = "ready pass suspend pass rest "
	for story, want := range map[string][2]string{
		"pulling":          {"", ""},
		"ready":            {"Ready", "Ready"},
		"ready pass exit0": {"Stalled", "Ready"},
		"ready pass exit1": {"Stalled", "Stalled"},
		asleep:             {"Stalled", "Ready"},
		asleep + "resume":  {"", ""},
	} {
		for i, atRest := range []string{"false", "true"} {
			l := live(t, "")
			metav1.SetMetaDataAnnotation(&l.s.ObjectMeta, v1alpha1.AnnotationReadyAtRest, atRest)
			for word := range strings.FieldsSeq(story + " pass") {
				l.happen(word)
			}
			var got string
			for _, condition := range []string{v1alpha1.ConditionReady, v1alpha1.ConditionStalled} {
				if apimeta.IsStatusConditionTrue(l.s.Status.Conditions, condition) {
					got += condition
				}
			}
			assert.Equal(t, want[i], got, "%s, with ready-at-rest %s", story, atRest)
		}
	}
}

func TestEnd(t *testing.T) {
	for story, want := range map[string]string{
		"report Terminate 1h exit0": "Failed Revoked: Revoked terminate",
		"exit0 Terminate 1h":        "Completed Finished: Succeeded Exited",
		"report 1h exit0 Terminate": "Completed Expired: Expired TTLReached",
		"suspend pass rest 1h":      "Completed Expired: Expired TTLReached",
		"report exit1":              "Completed Finished: Succeeded AgentReported",
		"exit1 1m report":           "Completed Finished: Failed Exited",
		"report evicted":            "Completed Disrupted: Succeeded AgentReported",
		"evicted":                   "Completed Disrupted: Failed Disrupted",
		"lost":                      "Completed Disrupted: Failed Disrupted",
		"unbuilt restored":          "Completed Disrupted: Failed Disrupted",
		"ready pass restored":       "Running Running",
		"suspend pass exit0 resume": "Completed Finished: Succeeded Exited",
		"rejected":                  "Failed SandboxRejected: Failed SandboxRejected",
		"ready pass delete evicted": "Running Deleted: Cancelled Deleted",
		"exit0 delete":              "Completed Finished: Succeeded Exited",
	} {
		assert.Equal(t, want, live(t, story+" pass").String(), story)
	}
	never := live(t, "pulling pass 1h pass").s.Status.Outcome
	assert.Contains(t, never.Message, "it never ran; last reported: ImagePullBackOff")
	assert.Empty(t, never.UsageReport)
	assert.Equal(t, v1alpha1.UsagePending, live(t, "exit0 pass").s.Status.Outcome.UsageReport, "a run that was never seen Running")
}

func TestNext_InClaimMode_IsReadyAtItsBootstrap(t *testing.T) {
	assert.Equal(t, "Provisioning Bootstrapping", live(t, "ready pass", sessiontest.ClaimMode).String())
	l := live(t, "ready pass fetched 1m pass", sessiontest.ClaimMode)
	assert.Equal(t, "Running Running", l.String())
	assert.Equal(t, 2*time.Second, l.s.Status.ReadyIn.Duration)
}

// Every fourth pass is missing, as if no server ran.
func TestRandomLives(t *testing.T) {
	words := strings.Fields("ready ready rest rest suspend resume resume activity 5m 16m Suspend Block lift lift exit0 exit1 Terminate delete")
	results := map[string]v1alpha1.SessionResult{"exit0": "Succeeded", "exit1": "Failed", "Terminate": "Revoked", "delete": "Cancelled"}
	for seed := range uint64(20_000) {
		l, random, story := live(t, "", sessiontest.Workspace), rand.New(rand.NewPCG(seed, 0)), ""
		var want v1alpha1.SessionResult
		for !l.s.Ended() {
			word := words[random.IntN(len(words))]
			ofPod := word == "ready" || strings.HasPrefix(word, "exit")
			if ofPod && (l.Sandbox.Suspends() || l.Exit != nil) || word == "rest" && !l.Sandbox.Suspends() || word == "lift" && want != "" ||
				results[word] != "" && (random.IntN(4) > 0 || l.Now.Equal(l.s.Status.ExpiresAt.Time)) {
				continue
			}
			l.happen(word)
			if want, story = cmp.Or(want, results[word]), story+" "+word; !l.Now.Before(began.Add(time.Hour)) {
				want = cmp.Or(want, v1alpha1.ResultExpired)
			}
			if random.IntN(4) == 0 {
				continue
			}
			l.pass()
			revocation, settled := agentsession.RevocationOf(l.s, l.Revocations), l.String()
			require.False(t, (l.s.Spec.Suspend || revocation.Action == "Suspend" || want != "") && !l.Sandbox.Suspends(), "it runs on:%s", story)
			require.False(t, revocation.Exists() && l.steps != nil, "it got a token:%s", story)
			l.pass()
			require.True(t, settled == l.String() && l.steps == nil, "it does not settle:%s", story)
		}
		require.Equal(t, want, l.s.Status.Outcome.Result, story)
	}
}
