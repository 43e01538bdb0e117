package agentsession

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession/sessiontest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd/etcdtest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/wrapper"
	"github.com/altairalabs/omnia-sandboxes/registry/governance"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
)

var server *etcd.Server

func TestMain(m *testing.M) { os.Exit(etcdtest.Main(m, &server)) }

const agent = "image: coder, trustTierRef: {name: standard}, resources: {limits: {cpu: 1, memory: 1Gi}}"

// world is this registry and registry/governance on a real etcd, with the Agent coder. The caller is bob.
type world struct {
	*testing.T
	*REST
	stores   map[string]*genericregistry.Store
	clock    *clocktesting.FakeClock
	rights   []string
	warnings []string
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w, store := &world{T: t, clock: clocktesting.NewFakeClock(sessiontest.Began), rights: []string{"use trusttiers/standard"}}, registrytest.NewStore(server)
	rights := authorizer.AuthorizerFunc(func(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
		if a.GetNamespace() == "agents" && slices.Contains(w.rights, fmt.Sprintf("%s %s/%s", a.GetVerb(), a.GetResource(), a.GetName())) {
			return authorizer.DecisionAllow, "", nil
		}
		return authorizer.DecisionNoOpinion, "", nil
	})
	g, err := governance.NewStorage(store.Scheme, store, rights)
	require.NoError(t, err)
	client, err := txn.Connect(t.Context(), store.Config)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, client.Close()) })
	w.REST, err = NewREST(Config{Scheme: store.Scheme, RESTOptions: store, Etcd: client, Governance: g, Authorizer: rights, Clock: w.clock, DefaultTTL: time.Hour})
	require.NoError(t, err)
	w.stores = map[string]*genericregistry.Store{"AgentSession": w.Store, "Agent": g.Agents, "TrustTier": g.Tiers, "SovereigntyPolicy": g.Policies, "AgentRevocation": g.Revocations}
	for _, one := range w.stores {
		t.Cleanup(one.Destroy)
		require.Eventually(t, func() bool { return one.ReadinessCheck() == nil }, time.Minute, time.Millisecond)
	}
	require.NoError(t, errors.Join(w.put("TrustTier", "standard", "maxSessionTTL: 1h"), w.put("Agent", "coder", agent)))
	return w
}

func (w *world) AddWarning(_, text string) { w.warnings = append(w.warnings, text) }

func (w *world) request(namespace, subresource string) context.Context {
	info := &request.RequestInfo{IsResourceRequest: true, APIGroup: sandbox.GroupName, APIVersion: "v1alpha1", Subresource: subresource}
	ctx := request.WithUser(warning.WithWarningRecorder(w.Context(), w), &user.DefaultInfo{Name: "bob", Groups: []string{"dev"}})
	return request.WithNamespace(request.WithRequestInfo(ctx, info), namespace)
}

// put creates or replaces an object in the way of a server-side apply. A key that its spec has twice has the later value.
func (w *world) put(kind, name, spec string) error {
	w.Helper()
	text, err := yaml.YAMLToJSON(fmt.Appendf(nil, "{apiVersion: sandbox.omnia/v1alpha1, kind: %s, metadata: {name: %s}, spec: {%s}, status: {principal: {user: root}}}", kind, name, spec))
	require.NoError(w, err)
	object, err := runtime.Decode(serializer.NewCodecFactory(w.config.Scheme).UniversalDecoder(), text)
	require.NoError(w, err)
	namespace := map[bool]string{true: "agents"}[w.stores[kind].NamespaceScoped()]
	_, _, err = w.stores[kind].Update(w.request(namespace, ""), name, rest.DefaultUpdatedObjectInfo(object, func(_ context.Context, next, old runtime.Object) (runtime.Object, error) {
		next.(metav1.Object).SetResourceVersion(old.(metav1.Object).GetResourceVersion())
		return next, nil
	}), nil, nil, true, &metav1.UpdateOptions{})
	return err
}

func (w *world) start(name, spec string) error {
	w.Helper()
	return w.put("AgentSession", name, "agentRef: {name: coder}, "+spec)
}

// create creates a session with the scope a in the way of a POST. admit runs between its verdict and its write.
func (w *world) create(name string, admit rest.ValidateObjectFunc) *sandbox.AgentSession {
	w.Helper()
	s := &sandbox.AgentSession{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: sandbox.AgentSessionSpec{AgentRef: sandbox.AgentReference{Name: "coder"}, Scopes: []string{"a"}}}
	created, err := w.Create(w.request("agents", ""), s, admit, &metav1.CreateOptions{})
	require.NoError(w, err)
	return created.(*sandbox.AgentSession)
}

func (w *world) session(name string) *sandbox.AgentSession {
	w.Helper()
	s, err := w.Get(w.request("agents", ""), name, &metav1.GetOptions{})
	require.NoError(w, err)
	return s.(*sandbox.AgentSession)
}

func TestCreate_JudgesAndWarns(t *testing.T) {
	w := newWorld(t)
	require.NoError(t, errors.Join(w.start("a", ""), w.start("b", "ttl: 720h"), w.start("c", "scopes: [more]")))
	require.NoError(t, errors.Join(w.put("SovereigntyPolicy", "default", ""), w.put("SovereigntyPolicy", "default", "images: []"), w.start("d", "")))
	assert.Regexp(t, "^TTLClamped: .*\nScopeEscalation: .*\nSovereigntyViolation: .*$", strings.Join(w.warnings, "\n"))
	assert.Equal(t, &sandbox.Principal{User: "bob", Groups: []string{"dev"}, VerifiedBy: "requester"}, w.session("a").Status.Principal)
	assert.Equal(t, []string{v1alpha1.FinalizerSession}, w.session("a").Finalizers)
	for name, want := range map[string][]any{"a": {"coder", "bob", "Pending", "-", "-"}, "c": {"coder", "bob", "Failed", "Failed", "-"}} {
		table, err := w.ConvertToTable(t.Context(), w.session(name), nil)
		require.NoError(t, err)
		assert.Equal(t, want, table.Rows[0].Cells[1:6])
	}
}

func TestCreate_WhatGovernsChangesBeforeTheWrite_TheVerdictGoesByTheChange(t *testing.T) {
	for name, tt := range map[string]struct{ kind, object, spec, want string }{
		"agent":   {"Agent", "coder", agent + ", scopes: [a], maxConcurrentSessions: 1", v1alpha1.ReasonAccepted},
		"tier":    {"TrustTier", "standard", "scopes: []", v1alpha1.ReasonScopeEscalation},
		"policy":  {"SovereigntyPolicy", "default", "images: []", v1alpha1.ReasonSovereigntyViolation},
		"another": {"TrustTier", "another", "scopes: []", v1alpha1.ReasonCreating},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			require.NoError(t, w.put("Agent", "coder", agent+", scopes: [a]"))
			require.Eventually(t, func() bool {
				by, _, err := w.config.Governance.Read(w.request("agents", ""), "coder", txn.FromCache)
				return err == nil && by.Tier != nil && len(by.Agent.Spec.Scopes) > 0
			}, time.Minute, time.Millisecond)
			w.space.maxCount = 1 // a second try is not counted again
			change := sync.OnceValue(func() error { return w.put(tt.kind, tt.object, tt.spec) })
			created := w.create("a", func(context.Context, runtime.Object) error { return change() })
			assert.Equal(t, tt.want, v1alpha1.ReadyCondition(created.Status.Conditions).Reason)
			assert.Equal(t, created.Status.Outcome != nil, len(w.warnings) == 1, w.warnings)
		})
	}
}

func TestCreate_ARefusalIsStored_AndWarnedOfOnce(t *testing.T) {
	w := newWorld(t)
	w.create("a", rest.ValidateAllObjectFunc)
	assert.EqualValues(t, v1alpha1.SessionFailed, w.session("a").Status.Phase)
	assert.Equal(t, []string{"ScopeEscalation: Agent coder has no scope a: drop it, or add it there"}, w.warnings)
}

func TestCreate_NeedsARightForWhatItNames(t *testing.T) {
	w := newWorld(t)
	for name, tt := range map[string]struct {
		spec, right, says string
		principal         *sandbox.Principal
	}{
		"user": {"user: ann", "impersonate users/ann", "ask for the verb impersonate on users.sandbox.omnia/ann",
			&sandbox.Principal{User: "ann", VerifiedBy: "trustedCreators"}},
		"secret":    {"user: ann, userAssertionRef: {name: id}", "get secrets/id", "you may not get Secret agents/id", nil},
		"configmap": {"input: {configMapRef: {name: task}}", "get configmaps/task", "get ConfigMap agents/task", &sandbox.Principal{User: "bob", Groups: []string{"dev"}, VerifiedBy: "requester"}},
	} {
		assert.ErrorContains(t, w.start(name, tt.spec), tt.says)
		w.rights = []string{tt.right}
		require.NoError(t, w.start(name, tt.spec))
		assert.Equal(t, tt.principal, w.session(name).Status.Principal)
	}
	assert.NoError(t, w.put("Agent", "coder", agent))
	assert.ErrorContains(t, w.put("Agent", "coder", agent+", image: other"), "ask for the verb use on trusttiers.sandbox.omnia/standard")
}

func TestBadInput_NamesItsField(t *testing.T) {
	w, long := newWorld(t), strings.Repeat("a", 64<<10+1)
	valid := map[string]string{"AgentSession": "agentRef: {name: coder}, ", "Agent": agent + ", ", "AgentRevocation": "action: Block, match: {agent: a}, "}
	for kind, cases := range map[string]map[string]string{
		"AgentSession": {
			"agentRef: {}": "agentRef.name", "user: ' a'": "user", "ttl: 59s": "ttl", "ttl: 721h": "ttl", "scopes: [a b]": "scopes[0]",
			"userAssertionRef: {name: a/b}": "userAssertionRef.name", "fork: {sessionName: default}": "fork.sessionName", "fork: {}": "fork.sessionName",
			"input: {task: " + long + "}": "input.task", `input: {task: "\0"}`: "input.task", "input: {task: a, configMapRef: {name: a}}": "input.task",
			"input: {env: [{name: OMNIA_API}]}": "input.env[0].name", "input: {env: [{name: A}, {name: A}]}": "input.env[1].name",
			"input: {env: [{name: " + wrapper.EvidenceVariable + "}]}": "input.env[0].name",
			"input: {env: [{name: NVIDIA_VISIBLE_DEVICES}]}":           "input.env[0].name",
			`input: {env: [{name: A, value: "\0"}]}`:                   "input.env[0].value", "input: {env: [{name: A, value: " + long + "}]}": "input.env",
		},
		"Agent": {
			"image: A": "image", "resources: {}": "resources.limits", "trustTierRef: {}": "trustTierRef.name", "scopes: ['a:*']": "scopes[0]", "idleTimeout: 1s": "idleTimeout",
			"bootstrap: Wrapper": "command", "bootstrap: Other": "bootstrap", "maxConcurrentSessions: 0": "maxConcurrentSessions", "args: [" + long + "]": "",
			"model: {route: a admin, endpoint: 'http://a'}": "model.route", "model: {route: a, endpoint: 'http://a:b@c'}": "model.endpoint",
			"tools: [{name: a, url: 'ftp://a'}]": "tools[0].url", "tools: [{name: a, url: 'http://a'}, {name: a, url: 'http://a'}]": "tools[1].name",
			"filesystem: {workspace: {mountPath: /var/run/omnia}}": "filesystem.workspace.mountPath",
		},
		"TrustTier":         {"mode: Other": "mode", "scopes: ['*', '*a']": "scopes[1]", "maxSessionTTL: 1s": "maxSessionTTL"},
		"SovereigntyPolicy": {"images: ['a/b:1']": "images[0]", "toolHosts: ['http://a']": "toolHosts[0]", "jurisdictions: ['']": "jurisdictions[0]"},
		"AgentRevocation":   {"action: ''": "action", "match: {}": "match", "match: {agent: '*'}": "match.agent"},
	} {
		for spec, at := range cases {
			assert.ErrorContains(t, w.put(kind, "default", valid[kind]+spec), "is invalid: "+strings.TrimSuffix("spec."+at, ".")+": ", "%s %.60s", kind, spec)
		}
	}
	assert.ErrorContains(t, w.start("a.b", ""), "metadata.name")
	assert.ErrorContains(t, w.put("SovereigntyPolicy", "other", ""), "only the SovereigntyPolicy with that name is applied")
}

func TestUpdate_OnlySuspendChanges(t *testing.T) {
	w := newWorld(t)
	require.NoError(t, errors.Join(w.start("a", "scopes: []"), w.start("a", "scopes: [], suspend: true")))
	assert.EqualValues(t, 2, w.session("a").Generation)
	assert.Equal(t, "bob", w.session("a").Status.Principal.User)
	assert.Equal(t, []string{v1alpha1.FinalizerSession}, w.session("a").Finalizers)
	assert.ErrorContains(t, w.start("a", ""), "is immutable, except for suspend")
	_, _, err := w.Status.Update(w.request("agents", "status"), "a", rest.DefaultUpdatedObjectInfo(w.session("a")), nil, nil, false, &metav1.UpdateOptions{})
	assert.ErrorContains(t, err, "only the server can write")
	require.NoError(t, w.put("AgentRevocation", "a", "action: Terminate, match: {user: eve}"))
	assert.ErrorContains(t, w.put("AgentRevocation", "a", "action: Block, match: {user: eve}"), "is immutable")
}

func TestUpdate_OfADeletedSession_KeepsItsFinalizerUntilItsUsageIsReported(t *testing.T) {
	for name, tt := range map[string]struct {
		status sandbox.AgentSessionStatus
		kept   bool
	}{
		"it never ran": {sandbox.AgentSessionStatus{}, false},
		"it runs":      {sandbox.AgentSessionStatus{ReadyAt: &metav1.MicroTime{}}, true},
		"unreported":   {sandbox.AgentSessionStatus{ReadyAt: &metav1.MicroTime{}, Outcome: &sandbox.SessionOutcome{UsageReport: "Pending"}}, true},
		"reported":     {sandbox.AgentSessionStatus{ReadyAt: &metav1.MicroTime{}, Outcome: &sandbox.SessionOutcome{UsageReport: "Recorded"}}, false},
	} {
		deleted := &sandbox.AgentSession{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: &metav1.Time{}}, Status: tt.status}
		byUser, byServer := deleted.DeepCopy(), deleted.DeepCopy()
		strategy{}.PrepareForUpdate(t.Context(), byUser, deleted)
		strategy{}.PrepareForUpdate(access.ByServer(t.Context()), byServer, deleted)
		assert.Equal(t, tt.kept, len(byUser.Finalizers) > 0, name)
		assert.Empty(t, byServer.Finalizers, name)
	}
}

func TestActions(t *testing.T) {
	w := newWorld(t)
	require.NoError(t, errors.Join(w.start("a", ""), w.start("ended", "scopes: [more]")))
	activity := func(name string) error {
		_, err := w.Activity.Create(w.request("agents", "activity"), name, w.Activity.New(), rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
		return err
	}
	result := func(name string, result sandbox.SessionResult, message string) error {
		body := &sandbox.AgentSessionResult{Spec: sandbox.AgentSessionResultSpec{Result: result, Message: message}}
		_, err := w.Result.Create(w.request("agents", "result"), name, body, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
		return err
	}
	for _, written := range []bool{true, false, true} {
		before := w.session("a").ResourceVersion
		require.NoError(t, activity("a"))
		assert.Equal(t, written, before != w.session("a").ResourceVersion)
		w.clock.Step(30 * time.Second)
	}
	require.NoError(t, errors.Join(result("a", "Failed", ""), result("a", "Succeeded", "done")))
	assert.Equal(t, "done", w.session("a").Status.Reported.Message)
	assert.Regexp(t, "spec.result.*spec.message", result("a", "Revoked", strings.Repeat("a", 1025)))
	assert.EqualError(t, activity("ended"), "ended ended (Failed) at 2026-01-02T03:04:05Z: create another session")
	assert.Equal(t, v1alpha1.StatusReasonSessionEnded, apierrors.ReasonForError(result("ended", "Succeeded", "")))
	assert.True(t, apierrors.IsNotFound(activity("none")))
}

func TestCreate_ANamespaceHasLimits(t *testing.T) {
	w := newWorld(t)
	w.space.maxCount = 1
	require.NoError(t, w.start("a", "input: {task: "+strings.Repeat("a", 5000)+"}"))
	assert.ErrorContains(t, w.start("b", ""), "delete those that have ended")
	w.space.maxCount, w.space.maxBytes = 2, 5000
	assert.ErrorContains(t, w.start("b", ""), "delete those that have ended")
	var err error
	for i := 0; err == nil && i < 1000; i++ { // the watch cache may lag behind
		err = w.put("Agent", fmt.Sprint("agent-", i), agent)
	}
	assert.ErrorContains(t, err, "a namespace may have at most 200 Agents")
}
