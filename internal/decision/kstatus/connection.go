package kstatus

import (
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// ResetConnection gives a Connection the status that follows from its spec alone. One with browserSession gets no
// conditions, and its generation stays unobserved, until the leader has looked for a sign-in.
func ResetConnection(c *v1alpha1.Connection, now time.Time) {
	c.Status.Conditions = nil
	if c.Spec.BrowserSession != nil {
		return
	}
	condition := metav1.Condition{
		Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue,
		Reason: v1alpha1.ReasonAvailable, Message: "it needs no credentials",
		ObservedGeneration: c.Generation, LastTransitionTime: metav1.Time{Time: now},
	}
	if len(c.Spec.Credentials) > 0 {
		condition.Type = v1alpha1.ConditionCredentialsChecked
		condition.Status = metav1.ConditionUnknown
		condition.Reason = v1alpha1.ReasonNotUsed
		condition.Message = "its credentials are checked when a sandbox uses it"
	}
	c.Status.Conditions = []metav1.Condition{condition}
	c.Status.ObservedGeneration = c.Generation
}

// ReportConnection records what an egress proxy has found out about a Connection's credentials, or the leader about
// its sign-ins.
func ReportConnection(c *v1alpha1.Connection, ready metav1.Condition) {
	if ready.Reason == v1alpha1.ReasonNotEnrolled && ReadyAtRest(c) {
		ready.Status = metav1.ConditionTrue
	}
	SetReady(&c.Status.Conditions, ready, true)
	c.Status.ObservedGeneration = c.Generation
	if c.Spec.BrowserSession == nil {
		apimeta.SetStatusCondition(&c.Status.Conditions, metav1.Condition{
			Type: v1alpha1.ConditionCredentialsChecked, Status: metav1.ConditionTrue,
			Reason: v1alpha1.ReasonReported, Message: "its egress proxy has looked for its Secrets",
			ObservedGeneration: c.Generation, LastTransitionTime: ready.LastTransitionTime,
		})
	}
}

// MigrateConnection converts the status of a Connection without browserSession that a release before 0.6.0 has written.
func MigrateConnection(c *v1alpha1.Connection, now time.Time) {
	ready := v1alpha1.ReadyCondition(c.Status.Conditions)
	switch {
	case c.Status.ObservedGeneration == c.Generation:
	case len(c.Spec.Credentials) == 0, ready.Type == "", ready.Status == metav1.ConditionUnknown:
		ResetConnection(c, now)
	default:
		ReportConnection(c, ready)
	}
}
