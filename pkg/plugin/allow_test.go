package plugin

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// withClass gives the sandbox a class, whose role index is bound to a Connection for index.example.com.
func withClass(t *testing.T) *world {
	w := newWorld(t)
	class, index := &v1alpha1.SandboxClass{ObjectMeta: named("class")}, &v1alpha1.Connection{ObjectMeta: named("index")}
	class.Spec.ToolServer = &v1alpha1.ToolServer{}
	class.Spec.Connections, index.Spec.Hosts = []v1alpha1.ClassConnection{{Role: "index"}}, []string{"index.example.com"}
	w.runtime.Spec.Sandbox.Connections = []omniav1alpha1.ConnectionBinding{{Role: "index", Connection: "index"}}
	w.registry.Spec.Sandboxes[0].ClassRef.Name, w.registry.Spec.Sandboxes[0].ClassRef.Kind = "class", "SandboxClass"
	v1alpha1.SetObjectDefaults_Connection(index)
	w.others = append(w.others, class, index)
	return w
}

func (w *world) connections() []v1alpha1.Connection {
	var list v1alpha1.ConnectionList
	require.NoError(w.t, w.objects.List(w.t.Context(), &list))
	return list.Items
}

func TestAllow_CreatesOffersAndBinds(t *testing.T) {
	for flags, want := range map[string]string{
		"index.example.com Files.example.com": `{hosts: [files.example.com]}`,
		"--internet":                          `{allPublicHosts: true, transparent: true}`,
		"a.example.com --own-credentials":     `{hosts: [a.example.com], clientCredentials: Keep}`,
		"--tcp Index.example.com:22,db.example.com:22 --tcp db.example.com:22": `{
			tcp: [{host: index.example.com, port: 22}, {host: db.example.com, port: 22}]}`,
		"*.example.org --secret s --port 8443": `{hosts: ["*.example.org"], port: 8443,
			credentials: [{type: Bearer, secretRef: {name: s, key: token}, hosts: ["*.example.org"]}]}`,
		"git.example.com --secret s:key --username robot": `{hosts: [git.example.com],
			credentials: [{type: Basic, username: robot, secretRef: {name: s, key: key}, hosts: [git.example.com]}]}`,
		"api.example.com --secret s --header X-Key --name own": `{hosts: [api.example.com],
			credentials: [{type: Header, header: X-Key, secretRef: {name: s, key: token}, hosts: [api.example.com]}]}`,
	} {
		t.Run(flags, func(t *testing.T) {
			w := withClass(t)
			code, said := w.run("allow " + flags)
			require.Zero(t, code, said)
			var spec v1alpha1.ConnectionSpec
			require.NoError(t, yaml.UnmarshalStrict([]byte(strings.ReplaceAll(want, "\t", " ")), &spec))
			require.Len(t, w.connections(), 2)
			created, class := w.connections()[1], &v1alpha1.SandboxClass{}
			assert.Equal(t, spec, created.Spec)
			require.NoError(t, errors.Join(w.objects.Get(t.Context(), client.ObjectKey{Namespace: "agents", Name: "class"}, class),
				w.objects.Get(t.Context(), client.ObjectKeyFromObject(w.runtime), w.runtime)))
			assert.Equal(t, []v1alpha1.ClassConnection{{Role: "index"}, {Role: created.Name}}, class.Spec.Connections)
			assert.Equal(t, omniav1alpha1.ConnectionBinding{Role: created.Name, Connection: created.Name}, w.runtime.Spec.Sandbox.Connections[1])
		})
	}
}

func TestAllow_OneOfSeveralSandboxes_TheOthersGetNothing(t *testing.T) {
	several := func() *world {
		w := withClass(t)
		build := w.registry.Spec.Sandboxes[0]
		build.Name = "build"
		w.registry.Spec.Sandboxes = append(w.registry.Spec.Sandboxes, build)
		return w
	}
	const command = "allow git.example.com --secret s --sandbox build --name git --runtime "
	w := several()
	code, said := w.run(command + w.runtime.Name)
	require.Zero(t, code, said)
	for _, object := range []client.Object{w.registry, w.runtime} {
		require.NoError(t, w.objects.Get(t.Context(), client.ObjectKeyFromObject(object), object))
	}
	assert.Len(t, w.runtime.Spec.Sandbox.Connections, 1)
	assert.Empty(t, w.registry.Spec.Sandboxes[0].Connections)
	assert.Equal(t, []omniav1alpha1.ConnectionBinding{{Role: "git", Connection: "git"}}, w.registry.Spec.Sandboxes[1].Connections)

	w = several()
	w.others = append(w.others, &omniav1alpha1.AgentRuntime{ObjectMeta: named("other"), Spec: w.runtime.Spec})
	_, said = w.run(command + w.runtime.Name)
	assert.Contains(t, said, "also serves AgentRuntime other")
	assert.Len(t, w.connections(), 1)
}

func TestAllow_OwnCredentials_ChangesAConnection_OnlyIfAllItsHostsAreNamed(t *testing.T) {
	w := withClass(t)
	class := w.others[len(w.others)-2].(*v1alpha1.SandboxClass)
	bindings := &w.runtime.Spec.Sandbox.Connections
	for name, spec := range map[string]string{
		"my-agent-two":    `{hosts: [a.example.com, b.example.com]}`,
		"my-agent-secret": `{hosts: [c.example.com], credentials: [{type: Bearer}]}`,
	} {
		c := &v1alpha1.Connection{ObjectMeta: named(name)}
		require.NoError(t, yaml.UnmarshalStrict([]byte(spec), &c.Spec))
		class.Spec.Connections = append(class.Spec.Connections, v1alpha1.ClassConnection{Role: name})
		*bindings = append(*bindings, omniav1alpha1.ConnectionBinding{Role: name, Connection: name})
		w.others = append(w.others, c)
	}
	keeping := func() (hosts []string) {
		for _, c := range w.connections() {
			if c.Spec.ClientCredentials == v1alpha1.ClientCredentialsKeep {
				hosts = append(hosts, c.Spec.Hosts...)
			}
		}
		return hosts
	}
	for flags, want := range map[string]string{
		"b.example.com":            "--own-credentials 'a.example.com' 'b.example.com'",
		"c.example.com":            "adds a credential",
		"index.example.com":        "other runtimes may use the Connection index",
		"d.example.com --secret s": "either --secret or --own-credentials",
		"--internet":               "applies to named hosts",
	} {
		code, said := w.run("allow --own-credentials " + flags)
		assert.Equal(t, 1, code, flags)
		assert.Contains(t, said, want)
		assert.Empty(t, keeping())
	}

	code, said := w.run("allow --own-credentials b.example.com a.example.com")
	require.Zero(t, code, said)
	assert.Equal(t, []string{"a.example.com", "b.example.com"}, keeping())
}

func TestAllow_Refused_ChangesNothing(t *testing.T) {
	for flags, want := range map[string]string{
		"":                                   "kubectl sandbox allow HOST..., or give --internet",
		"https://a.example.com/simple":       "write no address, scheme, port or path",
		"*.co.uk":                            "anybody can register",
		"--internet --secret s":              "apply to named hosts",
		"a.example.com --username u":         "name its Secret with --secret",
		"a.example.com --ca-file none":       "reading --ca-file",
		"a.example.com --ca-file /dev/null":  "--ca-file /dev/null is empty",
		"a.example.com --sandbox none":       `has the sandboxes ["shell"]: choose one with --sandbox`,
		"a.example.com --name index":         "a different Connection index exists",
		"index.example.com --secret s":       "both name index.example.com",
		"*.example.com":                      "both name index.example.com",
		"a.example.com --name no-right-here": "nothing was changed: forbidden",
	} {
		w := withClass(t)
		w.answers["patch"] = func() error { return errors.New("forbidden") }
		code, said := w.run("allow " + flags)
		assert.Equal(t, 1, code, flags)
		assert.Contains(t, said, want)
		assert.Len(t, w.connections(), 1, flags)
	}
}

func TestShell_InAPodThatOffersIt_HasTheEnvironmentOfAnAgent(t *testing.T) {
	w, pod := newWorld(t), &corev1.Pod{ObjectMeta: named("box-0")}
	pod.Annotations = map[string]string{v1alpha1.AnnotationExec: "true"}
	w.others = append(w.others, pod)
	w.run("shell a -- git status")
	assert.Contains(t, w.calls(), "box-0 -- /.omnia/sandbox-tools exec -- git status")
}

func TestShellAndCp_WaitUntilTheToolServerIsReady(t *testing.T) {
	for _, line := range []string{"shell a -- true", "cp plugin.go a:file"} {
		for phase, runs := range map[v1alpha1.SandboxPhase]bool{v1alpha1.SandboxReady: true, v1alpha1.SandboxPending: false} {
			w, ended := newWorld(t), make(chan string, 1)
			s := w.others[0].(*v1alpha1.Sandbox)
			s.Spec.Class.ToolServer, s.Status.Phase = &v1alpha1.ToolServer{}, phase
			go func() {
				_, said := w.run(line)
				ended <- said
			}()
			w.timePassesUntil(func() bool { return len(ended) > 0 })
			assert.Equal(t, runs, strings.Contains(w.calls(), "kubectl"), line)
			assert.Equal(t, !runs, strings.Contains(<-ended, "may not be isolated yet"), line)
		}
	}
}
