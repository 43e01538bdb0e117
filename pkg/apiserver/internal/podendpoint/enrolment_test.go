package podendpoint

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	ownfake "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/fake"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// browserWorld has ann's enrolment, whose pod is the caller, and the session that she has stored before.
type browserWorld struct {
	claim  *v1alpha1.SandboxClaim
	box    *v1alpha1.Sandbox
	stored *v1alpha1.ConnectionSession
	pod    caller
	now    time.Time
	body   string
}

func newBrowserWorld() *browserWorld {
	w := &browserWorld{stored: setuptest.ForumSession("ann"), now: setuptest.Began, body: `{"cookies":[{"value":"s3cret","expires":4e9}]}`}
	w.claim, w.box = setuptest.Enrolment()
	w.claim.Spec.Enrolment.Subject, w.stored.Spec.ClaimUID, w.box.Status.PodUID = "ann", "earlier", "uid"
	w.pod = caller{namespace: w.box.Namespace, name: w.box.Status.PodName, uid: "uid", sandbox: w.box.Name}
	return w
}

func (w *browserWorld) call(t *testing.T, serve func(*Endpoint, *http.Request, caller) (any, error)) (string, *Endpoint) {
	own := ownfake.NewSimpleClientset(w.claim, w.stored)
	require.NoError(t, own.Tracker().Create(v1alpha1.SchemeGroupVersion.WithResource("sandboxes"), w.box, w.box.Namespace))
	e := New(Config{Own: own, Clock: clocktesting.NewFakeClock(w.now), Keys: func() keys.Ring { return keys.Ring{{1}, {}} }})
	request := httptest.NewRequestWithContext(context.WithValue(t.Context(), callerKey{}, w.pod), http.MethodPut, "/", strings.NewReader(w.body))
	request.SetPathValue("connection", "forum")
	response := httptest.NewRecorder()
	http.MaxBytesHandler(forSandbox(func(r *http.Request, pod caller) (any, error) { return serve(e, r, pod) }), browsersession.MaxBytes).ServeHTTP(response, request)
	return fmt.Sprint(response.Code, " ", response.Body), e
}

func TestStore(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*browserWorld)
		want   string
	}{
		"the first sign-in":   {func(w *browserWorld) { w.stored.Name = "other" }, "204"},
		"a new sign-in":       {func(*browserWorld) {}, "204"},
		"a second store":      {func(w *browserWorld) { w.stored.Spec.ClaimUID = w.claim.UID }, "409"},
		"no sandbox":          {func(w *browserWorld) { w.pod.sandbox = "" }, "403"},
		"no enrolment":        {func(w *browserWorld) { w.box.Spec.Enrolment = nil }, "403"},
		"another pod":         {func(w *browserWorld) { w.pod.uid = "other" }, "403"},
		"an unrecorded pod":   {func(w *browserWorld) { w.box.Status.PodUID = "" }, "503"},
		"its pod has ended":   {func(w *browserWorld) { w.box.Status.Exit = &v1alpha1.SandboxExit{} }, "410"},
		"cancelled":           {func(w *browserWorld) { w.claim.Name = "other" }, "410"},
		"a later enrolment":   {func(w *browserWorld) { w.claim.UID = "later" }, "410"},
		"failed":              {func(w *browserWorld) { w.claim.Status.Phase = v1alpha1.PhaseFailed }, "410"},
		"after its deadline":  {func(w *browserWorld) { w.now = w.claim.Status.QueuedAt.Add(17 * time.Minute) }, "410"},
		"no JSON":             {func(w *browserWorld) { w.body = "s3cret" }, "400"},
		"nothing":             {func(w *browserWorld) { w.body = "{}" }, "422"},
		"only expired":        {func(w *browserWorld) { w.body = `{"cookies":[{"expires":1}]}` }, "422"},
		"more than the limit": {func(w *browserWorld) { w.body += strings.Repeat(" ", browsersession.MaxBytes) }, "413"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newBrowserWorld()
			tt.change(w)
			said, e := w.call(t, (*Endpoint).store)
			require.Regexp(t, "^"+tt.want, said)
			assert.NotContains(t, said, "s3cret")
			stored, _ := e.Own.SandboxV1alpha1().ConnectionSessions(w.box.Namespace).Get(t.Context(), setuptest.ForumSession("ann").Name, metav1.GetOptions{})
			if tt.want != "204" {
				assert.Equal(t, w.stored.Spec, stored.Spec)
				return
			}
			opened, err := e.Keys().Decrypt(keys.Seal{1}.ID(), stored.Spec.Sealed, keys.Owner{Namespace: w.box.Namespace, ConnectionUID: "uid-of-forum", Subject: "ann"})
			require.NoError(t, err)
			assert.Equal(t, w.body, string(opened))
			assert.NotContains(t, string(stored.Spec.Sealed), "s3cret")
			assert.EqualValues(t, 4e9, stored.Spec.ExpiresAt.Unix())
		})
	}
}

func TestView_IsGivenOnlyBeforeTheBrowserRuns(t *testing.T) {
	w := newBrowserWorld()
	said, _ := w.call(t, (*Endpoint).view)
	assert.Regexp(t, `^200 {"certificate":".+","key":".+"}`, said)
	w.box.Status.StartedAt = &metav1.Time{}
	said, _ = w.call(t, (*Endpoint).view)
	assert.Regexp(t, "^409", said)
}

func TestFetch(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*browserWorld)
		want   string
	}{
		"its own":                        {func(*browserWorld) {}, "200 the session of ann$"},
		"once it is ready":               {func(w *browserWorld) { w.box.Status.Phase = v1alpha1.SandboxReady }, "503"},
		"another pod":                    {func(w *browserWorld) { w.pod.name = "other" }, "403"},
		"another Connection":             {func(w *browserWorld) { w.box.Spec.Egress.Sessions[0].Connection = "other" }, "403"},
		"it is signed out":               {func(w *browserWorld) { w.box.Spec.Egress.Sessions[0].StateFile = "" }, "403"},
		"it was deleted":                 {func(w *browserWorld) { w.stored.Name = "other" }, "404 .*kubectl sandbox enrol forum"},
		"deleted, and not required":      {func(w *browserWorld) { w.stored.Name, w.box.Spec.Class.Connections[0].Required = "other", false }, `200 {"cookies":\[\],`},
		"its key is lost":                {func(w *browserWorld) { w.stored.Spec.KeyID = "lost" }, "404"},
		"a record moved to another user": {func(w *browserWorld) { w.stored.Spec.Sealed = setuptest.ForumSession("bob").Spec.Sealed }, "404"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newBrowserWorld()
			w.box.Spec.Enrolment, w.box.Spec.Egress.Sessions = nil, []v1alpha1.BoundSession{{Connection: "forum", Subject: "ann", StateFile: "/s"}}
			w.box.Status.Phase = v1alpha1.SandboxPending
			w.box.Spec.Class.Connections = []v1alpha1.ClassConnection{{Required: true, Session: &v1alpha1.ClassSession{StateFile: "/s"}}}
			tt.change(w)
			said, _ := w.call(t, (*Endpoint).fetch)
			assert.Regexp(t, "^"+tt.want, said)
		})
	}
}
