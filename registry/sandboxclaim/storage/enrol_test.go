package storage

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/enrol"
)

// enrolWorld has the Connections shared, own (which is perUser) and tracker, and the classes browser-enrol and shell.
func enrolWorld(t *testing.T) *world {
	w := newWorld(t, 10)
	w.allowed["enrol connections"], w.allowed["create sandboxclaims/proxy"], w.config.EnrolmentClass = true, true, "browser-enrol"
	w.config.Connections = func(_ context.Context, name, _ string) (*v1alpha1.Connection, []txn.Condition, error) {
		c := &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, UID: "uid"}, Spec: v1alpha1.ConnectionSpec{PerUser: name == "own"}}
		if name != "tracker" {
			c.Spec.BrowserSession = &v1alpha1.BrowserSession{}
		}
		return map[bool]*v1alpha1.Connection{true: c}[name != "missing"], nil, nil
	}
	w.config.Classes = func(_ context.Context, _ string, ref v1alpha1.ClassReference,
		_ string) (*v1alpha1.SandboxClassSpec, []txn.Condition, error) {
		return map[string]*v1alpha1.SandboxClassSpec{"shell": {}, "browser-enrol": {
			View: &v1alpha1.View{}, Enrolment: &v1alpha1.ClassEnrolment{}, Connections: []v1alpha1.ClassConnection{{Role: "site", Session: &v1alpha1.ClassSession{}}},
		}}[ref.Name], nil, nil
	}
	w.reconfigure()
	return w
}

func (w *world) person(name string) context.Context {
	return request.WithUser(w.agent(), &user.DefaultInfo{Name: name})
}

// enrolAs does not wait, unless the spec says so.
func enrolAs(w *world, ctx context.Context, name string,
	spec sandbox.SandboxEnrolSpec) (sandbox.SandboxEnrolStatus, error) {
	body := &sandbox.SandboxEnrol{Spec: spec}
	body.Spec.WaitSeconds = ptr.To(ptr.Deref(spec.WaitSeconds, 0))
	_, err := w.Enrol.Create(ctx, name, body, nil, &metav1.CreateOptions{})
	return body.Status, err
}

var (
	toShared, toOwn = sandbox.SandboxEnrolSpec{Connection: "shared"}, sandbox.SandboxEnrolSpec{Connection: "own"}
	cancelShared    = sandbox.SandboxEnrolSpec{Connection: "shared", Cancel: true}
)

func TestEnrol_IsRefused(t *testing.T) {
	w := enrolWorld(t)
	w.allowed["enrol connections"] = false
	class := func(name string) sandbox.SandboxEnrolSpec {
		return sandbox.SandboxEnrolSpec{Connection: "own", ClassRef: &sandbox.ClassReference{Name: name}}
	}
	for want, spec := range map[refused]sandbox.SandboxEnrolSpec{
		{422, "Invalid", "spec.connection: Required"}:           {},
		{422, "Invalid", "spec.connection: Invalid"}:            {Connection: "../a"},
		{422, "Invalid", "spec.maxDuration"}:                    {Connection: "own", MaxDuration: &metav1.Duration{Duration: time.Hour}},
		{422, "Invalid", "spec.classRef.name"}:                  class(""),
		{422, "ConnectionNotFound", "kubectl get connections"}:  {Connection: "missing"},
		{422, "ConnectionKindNotAccepted", "no browserSession"}: {Connection: "tracker"},
		{403, "Forbidden", "ask for the verb enrol"}:            toShared,
		{422, "EnrolmentNotConfigured", "SandboxClass gone"}:    class("gone"),
		{422, "ClassNotInteractive", "class shell"}:             class("shell"),
	} {
		_, err := enrolAs(w, w.person("ann"), anyClaim, spec)
		want.require(t, err)
	}
	_, err := enrolAs(w, w.agent(), anyClaim, toOwn)
	refused{403, "UserNotVerified", "call as the person"}.require(t, err)
	_, err = enrolAs(w, w.person("ann"), enrol.EnrolmentName("own", delegation.Pseudonym("bob")), toOwn)
	refused{400, "BadRequest", "is not your enrolment"}.require(t, err)
	_, err = enrolAs(w, w.person("ann"), enrol.EnrolmentName("own", delegation.Pseudonym("ann")), toOwn)
	refused{404, "NotFound", "not found"}.require(t, err)
}

func TestEnrol_ASharedSession_HasOneEnrolmentAtATime(t *testing.T) {
	w := enrolWorld(t)
	anns, err := enrolAs(w, w.person("ann"), anyClaim, toShared)
	require.NoError(t, err)
	assert.True(t, anns.Created)
	assert.WithinDuration(t, began.Add(5*time.Minute), anns.ExpiresAt.Time, 0)
	claim := w.get(anns.ClaimName)
	assert.Equal(t, &sandbox.RequestedBy{Subject: delegation.Pseudonym("ann")}, claim.Spec.RequestedBy)
	assert.Equal(t, []sandbox.ConnectionBinding{{Role: "site", Connection: "shared"}}, claim.Spec.Connections)
	for _, spec := range []sandbox.SandboxEnrolSpec{toShared, cancelShared} {
		_, err = enrolAs(w, w.person("bob"), anyClaim, spec)
		refused{409, "EnrolmentInProgress", delegation.Pseudonym("ann") + " is currently signing in to Connection shared, until 2026-01-02T03:26:05Z"}.require(t, err)
	}

	w.becomes(claim.Name, sandbox.PhaseCompleted, v1alpha1.ReasonSessionStored, "")
	again, err := enrolAs(w, w.person("ann"), anyClaim, toShared)
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhaseCompleted, again.Phase)
	bobs, err := enrolAs(w, w.person("bob"), anyClaim, toShared)
	require.NoError(t, err)
	assert.True(t, bobs.Created, "one that has ended is in nobody's way")
	for range 2 {
		_, err = enrolAs(w, w.person("bob"), anyClaim, cancelShared)
		require.NoError(t, err)
		assert.True(t, w.isGone(claim.Name))
	}
}

func TestEnrol_WaitsUntilItsViewAnswers_WhichOnlyItsPersonSees(t *testing.T) {
	w := enrolWorld(t)
	bobs, err := enrolAs(w, w.person("bob"), anyClaim, toOwn)
	require.NoError(t, err)
	name, answered := enrol.EnrolmentName("own", delegation.Pseudonym("ann")), make(chan sandbox.SandboxEnrolStatus)
	assert.NotEqual(t, name, bobs.ClaimName)
	go func() {
		status, err := enrolAs(w, w.person("ann"), anyClaim,
			sandbox.SandboxEnrolSpec{Connection: "own", WaitSeconds: ptr.To[int32](25)})
		assert.NoError(t, err)
		answered <- status
	}()
	require.Eventually(t, func() bool { return !w.isGone(name) }, patience, time.Millisecond)
	view := func(caller context.Context, port string) error {
		_, err := w.Proxy.Connect(caller, name, &sandbox.SandboxProxyOptions{Path: "/" + port + "/"}, nil)
		return err
	}
	refused{409, "NotBound", "has no view now"}.require(t, view(w.person("ann"), "mcp"))
	w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	assert.Equal(t, "/apis/sandbox.omnia/v1alpha1/namespaces/agents/sandboxclaims/"+name+"/proxy/mcp/",
		waittest.Receive(t, answered).ViewPath)

	w.allowed["get sandboxclaims"], w.allowed["acquire agentruntimes"] = true, true
	require.NoError(t, view(w.person("ann"), "mcp"))
	refused{404, "UnknownPort", "has the ports"}.require(t, view(w.person("ann"), "other"))
	refused{403, "Forbidden", "only the person who is signing in"}.require(t, view(w.person("bob"), "mcp"))
	refused{403, "UserNotVerified", "not a person"}.require(t, view(w.agent(), "mcp"))
	_, err = w.touch(w.person("ann"), name, "")
	refused{403, "Forbidden", "no such claim"}.require(t, err)
}
