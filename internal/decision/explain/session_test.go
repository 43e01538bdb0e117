package explain

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func sessionFacts(phase v1alpha1.SessionPhase, reason string, result v1alpha1.SessionResult) SessionFacts {
	s := &v1alpha1.AgentSession{ObjectMeta: metav1.ObjectMeta{Namespace: "agents", Name: "fix"}}
	s.Spec.AgentRef.Name, s.Spec.User = "coder", "bob"
	s.Status.Phase, s.Status.Conditions = phase, []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: reason, Message: "its own words"}}
	if result != "" {
		s.Status.Outcome = &v1alpha1.SessionOutcome{Result: result, Reason: reason, FinishedAt: metav1.NewMicroTime(now.Add(-time.Minute))}
	}
	return SessionFacts{Session: s, Now: now}
}

func TestSession_NamesTheCause_AndWhatToDo(t *testing.T) {
	withFiles, deleted := sessionFacts("Completed", "Disrupted", "Failed"), sessionFacts("Running", "Deleted", "Cancelled")
	withFiles.Sandbox, withFiles.Session.Status.ReadyAt = &v1alpha1.Sandbox{Spec: v1alpha1.SandboxSpec{Workspace: &v1alpha1.SandboxWorkspace{}}}, &metav1.MicroTime{}
	deleted.Session.DeletionTimestamp, deleted.Session.Finalizers = &metav1.Time{}, []string{"a/b"}
	for want, f := range map[string]SessionFacts{
		`^Running \(Running\): its own words; $`:                     sessionFacts("Running", "Running", ""),
		`^Completed .*; $`:                                           sessionFacts("Completed", "Finished", "Succeeded"),
		`logs fix -n agents\nTo try again, create another session.$`: sessionFacts("Completed", "Finished", "Failed"),
		`maxConcurrentSessions of Agent coder.$`:                     sessionFacts("Pending", "QuotaExceeded", ""),
		`/v1alpha1/namespaces/agents/agentsessions/fix/activity$`:    sessionFacts("Suspended", "Idle", ""),
		`; Fix the cause`:                                            sessionFacts("Failed", "Other", "Failed"),
		`spec.fork.sessionName to fix.$`:                             withFiles,
		`^Terminating.*a/b; Wait`:                                    deleted,
	} {
		got := Session(f)
		assert.Regexp(t, want, got.Summary+"; "+got.Advice)
	}
}

func TestSession_EachReason_HasAdviceWithoutAPlaceholder(t *testing.T) {
	words, err := os.ReadFile("../../../apis/sandbox/v1alpha1/words.go")
	require.NoError(t, err)
	blocks := regexp.MustCompile(`(?s)// Reasons of (an AgentSession's Ready|the Ready condition of an AgentSession).*?\n\)`).FindAllString(string(words), -1)
	require.Len(t, blocks, 2)
	for _, match := range regexp.MustCompile(`= "(\w+)"`).FindAllStringSubmatch(blocks[0]+blocks[1], -1) {
		if reason := match[1]; reason != v1alpha1.ReasonRunning && reason != v1alpha1.ReasonDeleted {
			assert.NotEmpty(t, sessionRemedies[reason], reason)
		}
	}
	for reason := range sessionRemedies {
		assert.NotRegexp(t, `\{\w+\}`, Session(sessionFacts("Pending", reason, "")).Advice)
	}
}

func TestSession_Details(t *testing.T) {
	f := sessionFacts("Running", "Running", "")
	status := &f.Session.Status
	status.Run = &v1alpha1.SessionRun{TrustTier: "strict", Mode: v1alpha1.ModeClaim, Class: v1alpha1.SandboxClassSpec{Image: "python"}, Scopes: []string{"a", "b"}}
	status.ExpiresAt = &metav1.MicroTime{Time: now.Add(time.Hour)}
	status.Conditions = []metav1.Condition{
		{Type: v1alpha1.ConditionTokenReady, Reason: "Blocked", Message: "by stop"}, {Type: v1alpha1.ConditionTTLClamped, Status: metav1.ConditionTrue, Message: "to 1h"},
		{Type: v1alpha1.ConditionSovereigntyViolation, Status: metav1.ConditionFalse},
	}
	f.Sandbox, f.Events = &v1alpha1.Sandbox{Status: v1alpha1.SandboxStatus{PodName: "box-0", NodeName: "n"}}, []corev1.Event{event("Warning", "a", 2)}
	assert.Equal(t, []Detail{
		{"For", "Agent coder, user bob"}, {"Tier", "strict, in mode Claim"}, {"Image", "python"}, {"Scopes", "a, b"}, {"Pod", "box-0, on node n"},
		{"Expires", "in 60m"}, {"Token", "Blocked: by stop"}, {"Warning", "TTLClamped: to 1h"}, {"Warning", "2s ago, Why: a"},
	}, Session(f).Details)

	f = sessionFacts("Completed", "Disrupted", "Failed")
	f.Session.Status.Outcome.UsageReport = v1alpha1.UsageLost
	assert.Equal(t, []Detail{{"Outcome", "Failed (Disrupted), 60s ago"}, {"Usage", "Lost"}}, Session(f).Details[1:])
}
