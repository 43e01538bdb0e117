package kstatus

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func describe(c *v1alpha1.Connection) string {
	text := fmt.Sprint(c.Status.ObservedGeneration)
	for _, condition := range c.Status.Conditions {
		text += fmt.Sprintf(" %s=%s/%s", condition.Type, condition.Status, condition.Reason)
	}
	return text
}

func ready(status metav1.ConditionStatus, reason string) metav1.Condition {
	return metav1.Condition{Type: v1alpha1.ConditionReady, Status: status, Reason: reason}
}

func connection(credentials int) *v1alpha1.Connection {
	c := &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Generation: 1}}
	c.Spec.Credentials = make([]v1alpha1.Credential, credentials)
	return c
}

func TestConnection_WithCredentials_HasNoReadyUntilAProxyReports(t *testing.T) {
	c := connection(1)
	ResetConnection(c, time.Time{})
	assert.Equal(t, "1 CredentialsChecked=Unknown/NotUsed", describe(c))

	ReportConnection(c, ready(metav1.ConditionFalse, v1alpha1.ReasonCredentialMissing))
	assert.Equal(t, "1 CredentialsChecked=True/Reported Ready=False/CredentialMissing Stalled=True/CredentialMissing", describe(c))

	ReportConnection(c, ready(metav1.ConditionTrue, v1alpha1.ReasonAvailable))
	assert.Equal(t, "1 CredentialsChecked=True/Reported Ready=True/Available", describe(c))
}

func TestConnection_WithoutASignIn_IsStalled_UnlessItIsReadyAtRest(t *testing.T) {
	c := connection(0)
	c.Spec.BrowserSession = &v1alpha1.BrowserSession{}
	ResetConnection(c, time.Time{})
	assert.Equal(t, "0", describe(c))

	ReportConnection(c, ready(metav1.ConditionFalse, v1alpha1.ReasonNotEnrolled))
	assert.Equal(t, "1 Ready=False/NotEnrolled Stalled=True/NotEnrolled", describe(c))

	c.Annotations = map[string]string{v1alpha1.AnnotationReadyAtRest: "true"}
	ReportConnection(c, ready(metav1.ConditionFalse, v1alpha1.ReasonNotEnrolled))
	assert.Equal(t, "1 Ready=True/NotEnrolled", describe(c))
}

func TestMigrateConnection_KeepsWhatAProxyHasReported(t *testing.T) {
	notUsed := ready(metav1.ConditionUnknown, v1alpha1.ReasonNotUsed)
	for want, stored := range map[string]struct {
		credentials int
		ready       metav1.Condition
	}{
		"1 Ready=True/Available":                                  {0, notUsed},
		"1 CredentialsChecked=Unknown/NotUsed":                    {1, notUsed},
		"1 Ready=True/Available CredentialsChecked=True/Reported": {1, ready(metav1.ConditionTrue, v1alpha1.ReasonAvailable)},
	} {
		c := connection(stored.credentials)
		c.Status.Conditions = []metav1.Condition{stored.ready}
		MigrateConnection(c, time.Time{})
		assert.Equal(t, want, describe(c))
	}
}
