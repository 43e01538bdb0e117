package connections

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

// signIn is a class whose role has the Connection forum, and a session of that.
type signIn struct {
	class      v1alpha1.SandboxClassSpec
	connection v1alpha1.Connection
	stored     v1alpha1.ConnectionSession
	subject    string
}

func newSignIn(change func(*signIn)) *signIn {
	s := &signIn{connection: v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: "jobs", Name: "forum", UID: "uid"}}}
	s.class.Connections = []v1alpha1.ClassConnection{{Role: "other"}, {Role: "site", Required: true, Session: &v1alpha1.ClassSession{
		StateFile: "/s/state.json", Args: []string{"{{.Connection}}", "{{.SignedOutPrefixes}}", "{{.StateFile}}"},
	}}}
	s.class.View, s.class.Enrolment = &v1alpha1.View{}, &v1alpha1.ClassEnrolment{Args: []string{
		"{{.Connection}}", "{{.StartURL}}", "{{.StateDomains}}", "{{.MaxDuration}}", "{{.StateEndpoint}}", "{{.TokenFile}}", "{{/* nothing */}}", "",
	}}
	s.connection.Spec.Hosts = []string{"a.example.co.uk", "*.b.example.co.uk", "me.github.io"}
	s.connection.Spec.BrowserSession = &v1alpha1.BrowserSession{SignedOutURLs: []string{"https://a/in", "https://a/out"}}
	s.stored.Spec = v1alpha1.ConnectionSessionSpec{ClaimUID: "enrolment", KeyID: keys.Seal{}.ID()}
	change(s)
	return s
}

func (s *signIn) find(string) *v1alpha1.Connection { return &s.connection }

func TestSessionsAdd(t *testing.T) {
	now := time.Unix(1e9, 0)
	expired := func(s *signIn) { s.stored.Spec.ExpiresAt = &metav1.Time{Time: now} }
	perUser := func(asks, has string) func(*signIn) {
		return func(s *signIn) { s.connection.Spec.PerUser, s.subject, s.stored.Spec.Subject = true, asks, has }
	}
	for name, tt := range map[string]struct {
		change func(*signIn)
		want   string
	}{
		"signed in":                      {func(*signIn) {}, `^\[{forum  enrolment /s/state.json}\] \[forum https://a/in,https://a/out /s/state.json\]$`},
		"no browser session":             {func(s *signIn) { s.connection.Spec.BrowserSession = nil }, `^\[\] \[\]$`},
		"a role without session":         {func(s *signIn) { s.class.Connections[1].Session = nil }, `^ConnectionKindNotAccepted`},
		"expired":                        {expired, `^NotEnrolled.*verb enrol.*kubectl sandbox enrol forum -n jobs`},
		"its key is lost":                {func(s *signIn) { s.stored.Spec.KeyID = "other" }, `^NotEnrolled`},
		"being deleted":                  {func(s *signIn) { s.stored.DeletionTimestamp = &metav1.Time{} }, `^NotEnrolled`},
		"not required: signed out":       {func(s *signIn) { expired(s); s.class.Connections[1].Required = false }, `^\[{forum   }\] \[forum https://a/in,https://a/out\]$`},
		"perUser: the user's own":        {perUser("ann", "ann"), `^\[{forum ann enrolment`},
		"perUser: not another's":         {perUser("bob", "ann"), `^NotEnrolled.*each user must run`},
		"perUser: not the shared one":    {perUser("bob", ""), `^NotEnrolled`},
		"perUser without a user":         {perUser("", ""), `^UserNotVerified`},
		"an argument that cannot render": {func(s *signIn) { s.class.Connections[1].Session.Args[1] = "{{slice .Connection 99}}" }, `^InvalidClass.*connections\[1\].session.args\[1\]`},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSignIn(tt.change)
			bindings := []v1alpha1.ConnectionBinding{{Role: "site", Connection: "forum", Subject: s.subject}}
			egress, refusal := Bind(&s.class, bindings, s.find, keys.Seal{})
			require.Nil(t, refusal)
			refusal = Sessions{Keys: keys.Ring{{1}, {}}, Now: now, Find: func(name string) *v1alpha1.ConnectionSession {
				return map[string]*v1alpha1.ConnectionSession{SessionName("forum", "uid", s.stored.Spec.Subject): &s.stored}[name]
			}}.Add(egress, &s.class, bindings, s.find)
			if refusal != nil {
				assert.Regexp(t, tt.want, fmt.Sprint(refusal.Reason, " ", refusal.Message))
				assert.True(t, IsRefusal(string(refusal.Reason)))
			} else {
				assert.Regexp(t, tt.want, fmt.Sprint(egress.Sessions, egress.Args))
			}
		})
	}
}

func TestEnrol(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*signIn)
		want   string
	}{
		"every field": {func(*signIn) {},
			`^\[forum https://a/in example.co.uk,me.github.io 1m30s https://pods.sandbox.omnia:8083/v1/enrolments/self/session /var/run/omnia/enrolment/token\]$`},
		"signInURL comes first":  {func(s *signIn) { s.connection.Spec.BrowserSession.SignInURL = "https://a/" }, `^\[forum https://a/ `},
		"a deleted Connection":   {func(s *signIn) { s.connection.DeletionTimestamp = &metav1.Time{} }, "^ConnectionNotFound"},
		"no browserSession":      {func(s *signIn) { s.connection.Spec.BrowserSession = nil }, "^ConnectionKindNotAccepted"},
		"no enrolment":           {func(s *signIn) { s.class.Enrolment = nil }, "^ClassNotInteractive"},
		"no view":                {func(s *signIn) { s.class.View = nil }, "^ClassNotInteractive"},
		"no role with a session": {func(s *signIn) { s.class.Connections[1].Session = nil }, "^ClassNotInteractive"},
		"a workspace":            {func(s *signIn) { s.class.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{}} }, "^WorkspaceNotSupported"},
		"another required role":  {func(s *signIn) { s.class.Connections[0].Required = true }, "^ConnectionRequired"},
		"a bad argument":         {func(s *signIn) { s.class.Enrolment.Args[0] = "{{.StateFile}}" }, "^InvalidClass"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSignIn(tt.change)
			claim := &v1alpha1.SandboxClaimSpec{Enrolment: &v1alpha1.Enrolment{Connection: "forum", MaxDuration: &metav1.Duration{Duration: 90 * time.Second}}}
			if spec, refusal := Enrol(claim, &s.class, s.find, keys.Seal{}); refusal != nil {
				assert.Regexp(t, tt.want, refusal.Reason)
			} else {
				assert.Regexp(t, tt.want, fmt.Sprint(spec.Enrolment.Args))
			}
		})
	}
}

func TestRender_ATemplateThatWouldFillTheMemory_IsRefused(t *testing.T) {
	doubling := func(by string) string { return `{{$a := "<\"%"}}` + strings.Repeat(`{{$a = `+by+` $a $a}}`, 60) }
	for _, arg := range []string{
		doubling("print"), doubling("println"), doubling("html"), doubling("js"), doubling("urlquery"), doubling(`printf "%s%s"`),
		`{{printf "%999999d" 1}}`, `{{printf "%.[1]*[2]f" 999999 1.0}}`, strings.Repeat("{{.Long}}", 3),
	} {
		_, refusal := render("args", []string{arg}, map[string]string{"Long": strings.Repeat("a", 20<<10)})
		require.NotNil(t, refusal, arg)
		assert.Contains(t, refusal.Message, "longer than 40 KiB")
	}
	args, _ := render("args", []string{`{{printf "-a=%5s" .A | urlquery}}`}, map[string]string{"A": "b"})
	assert.Equal(t, []string{"-a%3D++++b"}, args)
}
