package setuptest

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

// Forum is a Connection to which a person signs in.
func Forum() *v1alpha1.Connection {
	return &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: "forum", UID: "uid-of-forum"}, Spec: v1alpha1.ConnectionSpec{
		ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: []string{"forum.example.com"}, Port: 443},
		BrowserSession:   &v1alpha1.BrowserSession{SignInURL: "https://forum.example.com/login"},
	}}
}

// ForumSession is a subject's session of the Forum, which the claim a has stored.
func ForumSession(subject string) *v1alpha1.ConnectionSession {
	c, seal := Forum(), keys.Seal{}
	return &v1alpha1.ConnectionSession{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: connections.SessionName(c.Name, c.UID, subject)}, Spec: v1alpha1.ConnectionSessionSpec{
		Connection: c.Name, ConnectionUID: c.UID, Subject: subject, ClaimUID: Claim("a").UID, KeyID: seal.ID(),
		Sealed: seal.Encrypt([]byte("the session of "+subject), keys.Owner{Namespace: Namespace, ConnectionUID: string(c.UID), Subject: subject}),
	}}
}

// EnrolmentClass is a class for enrolments.
func EnrolmentClass() *v1alpha1.ClusterSandboxClass {
	class := Class()
	class.Name, class.Spec.View, class.Spec.Enrolment = "browser-enrol", &v1alpha1.View{Port: "view"}, &v1alpha1.ClassEnrolment{Args: []string{"-start-url={{.StartURL}}"}}
	class.Spec.Ports = append(class.Spec.Ports, v1alpha1.ClassPort{Name: "view", Port: 8081})
	class.Spec.Connections = []v1alpha1.ClassConnection{{Role: "site", Session: &v1alpha1.ClassSession{}}}
	return class
}

// Enrolment is the claim a, in which a person has ten minutes to sign in to the Forum, and its new Sandbox.
func Enrolment() (*v1alpha1.SandboxClaim, *v1alpha1.Sandbox) {
	claim, class := Claim("a"), EnrolmentClass()
	Acquired(claim)
	claim.Spec.AgentRuntimeRef, claim.Spec.ClassRef.Name, claim.Spec.RequestedBy = nil, class.Name, &v1alpha1.RequestedBy{Subject: "pseudonym"}
	claim.Spec.Enrolment = &v1alpha1.Enrolment{Connection: "forum", MaxDuration: &metav1.Duration{Duration: 10 * time.Minute}}
	spec, _ := connections.Enrol(&claim.Spec, &class.Spec.SandboxClassSpec, func(string) *v1alpha1.Connection { return Forum() }, keys.Seal{})
	s := Sandbox(claim)
	spec.ClaimRef, spec.ToolsImage = s.Spec.ClaimRef, "tools:1"
	s.Spec, s.Labels = *spec, hostobjects.NewSandbox(Namespace, claim.UID, spec).Labels
	return claim, s
}
