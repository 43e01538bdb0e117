package validation

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func TestSessionStatus_ResultAndExpiry_AreWrittenOnce(t *testing.T) {
	ended := func(result sandbox.SessionResult, expiry int64) *sandbox.AgentSession {
		return &sandbox.AgentSession{Status: sandbox.AgentSessionStatus{
			Outcome:   &sandbox.SessionOutcome{Result: result},
			ExpiresAt: &metav1.MicroTime{Time: time.Unix(expiry, 0)},
		}}
	}
	unset, stored, reported := &sandbox.AgentSession{}, ended("Cancelled", 60), ended("Cancelled", 60)
	reported.Status.Outcome.UsageReport = "Recorded"

	for name, tt := range map[string]struct {
		before, after *sandbox.AgentSession
		refused       []string
	}{
		"first write":    {unset, stored, nil},
		"usage reported": {stored, reported, nil},
		"another result": {stored, ended("Succeeded", 60), []string{"status.outcome.result"}},
		"later expiry":   {stored, ended("Cancelled", 61), []string{"status.expiresAt"}},
		"both removed":   {stored, unset, []string{"status.outcome.result", "status.expiresAt"}},
	} {
		t.Run(name, func(t *testing.T) {
			requireRefused(t, ValidateAgentSessionStatusUpdate(tt.after, tt.before), tt.refused...)
		})
	}
}
