package connections

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// world has a class whose roles one and two are bound to the Connections a and b.
type world struct {
	class    v1alpha1.SandboxClassSpec
	bindings []v1alpha1.ConnectionBinding
	a, b     *v1alpha1.Connection
	seal     keys.Seal
}

func newWorld() *world {
	connection := func(name string) *v1alpha1.Connection {
		c := &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name)}}
		c.Spec.Hosts, c.Spec.Port = []string{name + ".example.com"}, 443
		return c
	}
	return &world{a: connection("a"), b: connection("b"), bindings: []v1alpha1.ConnectionBinding{{Role: "one", Connection: "a"}, {Role: "two", Connection: "b"}},
		class: v1alpha1.SandboxClassSpec{
			Connections: []v1alpha1.ClassConnection{{Role: "one", Required: true}, {Role: "two"}},
			Env:         []v1alpha1.EnvVar{{Name: "HOME", Value: "/home/me/"}, {Name: "CACHE", Value: "/home/me/.cache/pip"}},
		}}
}

func (w *world) find(name string) *v1alpha1.Connection {
	return map[string]*v1alpha1.Connection{"a": w.a, "b": w.b}[name]
}

func (w *world) bind() (*v1alpha1.SandboxEgress, *Refusal) {
	return Bind(&w.class, w.bindings, w.find, w.seal)
}

func env(name, value string) []v1alpha1.EnvVar { return []v1alpha1.EnvVar{{Name: name, Value: value}} }

func TestResolve_TheRuntimesBinding_ElseTheRegistrys_OfTheClassesRolesAlone(t *testing.T) {
	w, runtime := newWorld(), &omniav1alpha1.AgentRuntime{}
	runtime.Spec.Sandbox = &omniav1alpha1.AgentRuntimeSandbox{Connections: []omniav1alpha1.ConnectionBinding{{Role: "other", Connection: "x"}, {Role: "two", Connection: "b"}}}
	declared := omniav1alpha1.RegistrySandbox{Connections: []omniav1alpha1.ConnectionBinding{{Role: "two", Connection: "x"}, {Role: "one", Connection: "a"}}}
	assert.Equal(t, w.bindings, Resolve(&w.class, runtime, declared))
}

func TestBind(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*world)
		want   string
	}{
		"an optional role is not bound": {func(w *world) { w.bindings = w.bindings[:1] }, "<nil>"},
		"one Connection has both roles": {func(w *world) { w.bindings[1].Connection = "a" }, "<nil>"},
		"a required role is not bound":  {func(w *world) { w.bindings = w.bindings[1:] }, `ConnectionRequired .*"one": bind one in the AgentRuntime's spec.sandbox.connections`},
		"a Connection is missing":       {func(w *world) { w.b = nil }, `ConnectionNotFound .*"b".*"two".* create it`},
		"a Connection is being deleted": {func(w *world) { w.b.DeletionTimestamp = &metav1.Time{} }, "ConnectionNotFound"},
		"a wildcard covers the other":   {func(w *world) { w.b.Spec.Hosts = []string{"*.example.com"} }, "ConnectionsConflict .*a and b both name a.example.com"},
		"all hosts beside a named one":  {func(w *world) { allHosts(w.a) }, "<nil>"},
		"all hosts twice":               {func(w *world) { allHosts(w.a); allHosts(w.b) }, "ConnectionsConflict .*both allow all public hosts"},
		"all hosts beside a browser session": {func(w *world) { allHosts(w.b); w.a.Spec.BrowserSession = &v1alpha1.BrowserSession{} },
			"ConnectionsConflict .*browser session of Connection a"},
		"two values of a variable":       {func(w *world) { w.a.Spec.Env, w.b.Spec.Env = env("T", "1"), env("T", "2") }, "ConnectionsConflict .* give T different values"},
		"the same value twice":           {func(w *world) { w.a.Spec.Env, w.b.Spec.Env = env("T", "1"), env("T", "1") }, "<nil>"},
		"a variable of the class":        {func(w *world) { w.a.Spec.Env = env("CACHE", "") }, "ConnectionVariableReserved .*CACHE"},
		"a directory of the class":       {func(w *world) { w.a.Spec.Env = env("T", "/home/me/x/../.cache/gh") }, "ConnectionVariableReserved .*directory .cache of HOME"},
		"that directory by a tilde":      {func(w *world) { w.a.Spec.Env = env("T", "~/.cache") }, "ConnectionVariableReserved"},
		"another directory of that HOME": {func(w *world) { w.a.Spec.Env = env("T", "/home/me/.config") }, "<nil>"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			tt.change(w)
			egress, refusal := w.bind()
			assert.Regexp(t, tt.want, fmt.Sprint(refusal))
			assert.Equal(t, egress == nil, refusal != nil && IsRefusal(string(refusal.Reason)))
		})
	}
}

func TestBind_TheProxy_IsSharedByThoseWhoMayDoTheSame(t *testing.T) {
	proxy := func(change func(*world)) string {
		w := newWorld()
		change(w)
		egress, _ := w.bind()
		return egress.Proxy + " " + egress.CAFingerprint
	}
	first := proxy(func(*world) {})
	assert.Regexp(t, "^egress-[a-z2-7]{13} ", first)
	assert.Equal(t, first, proxy(func(w *world) {
		slices.Reverse(w.class.Connections)
		w.a.Spec.Credentials, w.a.Spec.Env = []v1alpha1.Credential{{}}, env("T", "1")
	}))
	for _, change := range []func(*world){
		func(w *world) { w.a.UID = "new" }, func(w *world) { w.a.Spec.Requests = []v1alpha1.RequestRule{{}} }, func(w *world) { w.seal[0] = 1 },
	} {
		assert.NotEqual(t, first, proxy(change))
	}
}

func TestRules_AChangeNarrowsAndNeverWidens(t *testing.T) {
	w := newWorld()
	w.a.Spec.Hosts, w.b.Spec.TLS = []string{"*.example.org", "a.example.com"}, v1alpha1.TLSPassthrough
	w.a.Spec.Requests = []v1alpha1.RequestRule{{Methods: []string{"GET"}}}
	egress, _ := w.bind()
	w.a.Spec = v1alpha1.ConnectionSpec{ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: []string{"x.example.org", "new.example.com"}, Port: 443, TLS: v1alpha1.TLSPassthrough}}
	w.b.Spec.TLS, w.b.Spec.Port, w.b.Spec.Hosts = v1alpha1.TLSInspect, 8443, []string{"b.example.com", "*.b.example.com"}
	w.b.Spec.Credentials = []v1alpha1.Credential{{}}
	assert.Equal(t, []rules.Connection{
		{Name: "a", Port: 443, Hosts: []string{"x.example.org"}, BoundRequests: []rules.Request{{Methods: []string{"GET"}}}},
		{Name: "b", Port: 443, Credentials: []rules.Credential{{Hosts: []string{"b.example.com"}}}},
	}, Rules(egress, w.find))

	w.a.UID, w.b.DeletionTimestamp = "another of its name", &metav1.Time{}
	assert.Empty(t, Rules(egress, w.find))
}

func allHosts(c *v1alpha1.Connection) { c.Spec.Hosts, c.Spec.AllPublicHosts = nil, true }

func TestRules_AllPublicHosts_NeverAllowWhatAnotherConnectionNames(t *testing.T) {
	w := newWorld()
	allHosts(w.a)
	egress, _ := w.bind()
	allows := func(host string) string {
		c, err := (&rules.Set{Connections: Rules(egress, w.find)}).Connection(rules.Target{Host: host, Port: 443})
		if err != nil {
			return "none"
		}
		return c.Name
	}
	all := func() []string {
		return []string{allows("b.example.com"), allows("c.example.com"), allows("d.example.com")}
	}
	assert.Equal(t, []string{"b", "a", "a"}, all())
	w.b.Spec.Hosts = []string{"c.example.com"}
	assert.Equal(t, []string{"none", "none", "a"}, all(), "b has dropped one host, and names another")
	w.b = nil
	assert.Equal(t, []string{"none", "a", "a"}, all(), "b is deleted")
	w.a.Spec.AllPublicHosts, w.a.Spec.Hosts = false, []string{"c.example.com"}
	assert.Equal(t, []string{"none", "none", "none"}, all(), "a allows less")
}

func TestRules_Transparent_PassesTLSThrough_OnlyWhileNoOtherConnectionNeedsInspection(t *testing.T) {
	withRule := func(w *world) { w.b.Spec.Requests = []v1alpha1.RequestRule{{Methods: []string{"GET"}}} }
	unchanged := func(*world) {}
	for name, tt := range map[string]struct {
		before, after func(*world)
		plain, passes bool
	}{
		"beside named hosts":   {unchanged, unchanged, true, true},
		"a rule is added":      {unchanged, withRule, true, false},
		"a rule is dropped":    {withRule, func(w *world) { w.b.Spec.Requests = nil }, true, false},
		"a credential":         {unchanged, func(w *world) { w.b.Spec.Credentials = []v1alpha1.Credential{{}} }, true, false},
		"the other is deleted": {unchanged, func(w *world) { w.b = nil }, true, false},
		"it is switched off":   {unchanged, func(w *world) { w.a.Spec.Transparent = false }, false, false},
		"it is switched on": {
			func(w *world) { w.a.Spec.Transparent = false }, func(w *world) { w.a.Spec.Transparent = true }, false, false,
		},
	} {
		w := newWorld()
		allHosts(w.a)
		w.a.Spec.Transparent = true
		tt.before(w)
		egress, _ := w.bind()
		tt.after(w)
		all := Rules(egress, w.find)[0]
		assert.Equal(t, [2]bool{tt.plain, tt.passes}, [2]bool{all.PlainHTTP, all.PassthroughUnlessListed}, name)
	}
}
