package plugin

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
)

// emptyWorld has a namespace without the runtime my-agent, in which each command line finds what the last has left.
func emptyWorld(t *testing.T) *world {
	w := newWorld(t)
	w.runtime.Name = "other"
	w.lasting = true
	inNamespace(nil)(w)
	return w
}

// inits runs init --apply with each of these sets of flags, and returns what the last has printed.
func (w *world) inits(flags ...string) (said string) {
	w.t.Helper()
	for _, some := range flags {
		var code int
		code, said = w.run("init --apply " + some)
		require.Zero(w.t, code, "%s: %s", some, said)
	}
	return said
}

// stored are the specs of the runtime my-agent and its objects.
type stored struct {
	Runtime  omniav1alpha1.AgentRuntimeSandbox
	Declared omniav1alpha1.RegistrySandbox
	Class    v1alpha1.SandboxClassSpec
	Pool     *v1alpha1.SandboxPoolSpec
	Hosts    []string
}

func (w *world) get(name string, into client.Object) {
	w.t.Helper()
	require.NoError(w.t, w.objects.Get(w.t.Context(), client.ObjectKey{Namespace: "agents", Name: name}, into))
}

func (w *world) stored() (out stored) {
	w.t.Helper()
	runtime, registry, class := &omniav1alpha1.AgentRuntime{}, &omniav1alpha1.ToolRegistry{}, &v1alpha1.SandboxClass{}
	w.get("my-agent", runtime)
	w.get("my-agent", registry)
	out.Runtime, out.Declared = *runtime.Spec.Sandbox, registry.Spec.Sandboxes[0]
	w.get(out.Declared.ClassRef.Name, class)
	out.Class = class.Spec
	var pools v1alpha1.SandboxPoolList
	require.NoError(w.t, w.objects.List(w.t.Context(), &pools))
	if len(pools.Items) > 0 {
		out.Pool = &pools.Items[0].Spec
	}
	for _, binding := range connections.Resolve(&class.Spec, runtime, out.Declared) {
		c := &v1alpha1.Connection{}
		w.get(binding.Connection, c)
		out.Hosts = append(out.Hosts, c.Spec.Hosts...)
		if c.Spec.AllPublicHosts {
			out.Hosts = append(out.Hosts, "*")
		}
	}
	return out
}

func (w *world) patch(object client.Object, patch string) {
	w.t.Helper()
	require.NoError(w.t, w.objects.Patch(w.t.Context(), object, client.RawPatch(types.MergePatchType, []byte(patch))))
}

func TestInit_WithoutFlags_IsClosed_HasAPool_AndRepeatsNoDefault(t *testing.T) {
	w := emptyWorld(t)
	w.inits("")
	got := w.stored()
	assertYAML(t, `{image: "python:3.15-slim", toolServer: {}, ports: [{name: mcp, port: 7083}],
  env: [{name: HOME, value: /home/sandbox}],
  filesystem: {scratch: [
    {name: work, mountPath: /work, sizeLimit: 8Gi}, {name: home, mountPath: /home/sandbox, sizeLimit: 8Gi}]},
  resources: {requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: "0"},
    limits: {cpu: "1", memory: 2Gi, ephemeral-storage: 8Gi}}}`, got.Class)
	assertYAML(t, "{agentRuntimeRef: {name: my-agent}, sandbox: shell, replicas: 1, maxReplicas: 5}", got.Pool)
	assertYAML(t, "{enabled: true, maxConcurrent: 10, idleTimeout: 30m0s, releaseGrace: 10s}", got.Runtime)
	assert.Equal(t, "Nothing had to be changed.\n", w.inits(""))
}

func TestInit_Pool_IsLeftOut_IfNoRequestCouldUseIt(t *testing.T) {
	for flags, has := range map[string]bool{
		"--e2b": true, "--groups": true, "--evaluations --no-network --pool 2": true,
		"--pool 0": false, "--project shop": false, "--work": false, "--evaluations --no-network": false,
	} {
		_, said := emptyWorld(t).run("init " + flags)
		assert.Equal(t, has, strings.Contains(said, "kind: SandboxPool"), flags)
	}
	w := emptyWorld(t)
	w.inits("--pool 3")
	assert.EqualValues(t, 13, *w.stored().Runtime.MaxConcurrent)
	w.inits("--pool 20")
	assert.EqualValues(t, 33, *w.stored().Runtime.MaxConcurrent)
	assert.Equal(t, "SandboxPool my-agent-shell deleted\n", w.inits("--pool 0"))
	w.inits("--memory 1Gi")
	assert.Nil(t, w.stored().Pool)
}

func TestInit_OnExistingObjects_ChangesAndPrintsOnlyWhatIsNamed(t *testing.T) {
	w := emptyWorld(t)
	w.inits("--image node:26 --snapshots --allow a.example.com")
	w.patch(&omniav1alpha1.AgentRuntime{ObjectMeta: named("my-agent")}, `{"spec": {"sandbox": {"idleTimeout": "2h"}}}`)
	w.patch(&v1alpha1.SandboxClass{ObjectMeta: named("my-agent-shell")}, `{"spec": {"priorityClassName": "low"}}`)
	want := w.stored()

	code, said := w.run("init --pool 2")
	assert.Zero(t, code)
	assert.Regexp(t, "(?s)^With --apply: SandboxPool.*image: node:26.*priorityClassName: low.*idleTimeout: 2h.* replicas: 2", said)
	assert.NotContains(t, said, "resourceVersion")
	assert.Equal(t, want, w.stored())

	assert.Equal(t, "SandboxPool my-agent-shell changed:\n  spec.replicas: 2\n", w.inits("--pool 2"))
	want.Pool.Replicas = new(int32(2))
	assert.Equal(t, want, w.stored())

	assert.Equal(t, "SandboxClass my-agent-shell changed:\n  spec.snapshots: false\n", w.inits("--snapshots=false"))
	w.inits("--idle-timeout 5m --max-sandboxes 40")
	assert.Equal(t, 5*time.Minute, w.stored().Runtime.IdleTimeout.Duration)
	assert.EqualValues(t, 40, *w.stored().Runtime.MaxConcurrent)
}

func TestInit_OneFlagAtATime_InAnyOrder_LosesNothing(t *testing.T) {
	steps := []struct {
		flags string
		holds func(stored) bool
	}{
		{"--allow a.example.com", func(s stored) bool { return strings.Contains(fmt.Sprint(s.Hosts), "a.example.com") }},
		{"--allow b.example.com", func(s stored) bool { return strings.Contains(fmt.Sprint(s.Hosts), "b.example.com") }},
		{"--internet", func(s stored) bool { return strings.Contains(fmt.Sprint(s.Hosts), "*") }},
		{"--full-root", func(s stored) bool { return s.Class.FullRoot }},
		{"--groups", func(s stored) bool { return s.Class.AllowedSettings.Groups && *s.Declared.MaxInstances == 16 }},
		{"--reuse", func(s stored) bool { return s.Class.Reuse && s.Class.GatewayOnly }},
		{"--pool 3", func(s stored) bool { return *s.Pool.Replicas == 3 }},
		{"--image node:26", func(s stored) bool { return s.Class.Image == "node:26" }},
		{"--memory 12Gi", func(s stored) bool { return s.Class.Resources.Limits.Memory().String() == "12Gi" }},
		{"--disk 3Gi", func(s stored) bool { return s.Class.Resources.Limits.StorageEphemeral().String() == "3Gi" }},
		{"--images example.com", func(s stored) bool { return s.Class.AllowedSettings.Images[0] == "example.com" }},
		{"--max-gpus 2", func(s stored) bool { return s.Class.GPUs.Max == 2 }},
		{"--volume cache:rw", func(s stored) bool { return strings.Contains(fmt.Sprint(s.Class.Volumes), "/mnt/cache") }},
		{"--image-volume m=example.com/m", func(s stored) bool { return strings.Contains(fmt.Sprint(s.Class.Volumes), "/mnt/m") }},
		{"--idle-timeout 2h", func(s stored) bool { return s.Runtime.IdleTimeout.Duration == 2*time.Hour }},
		{"--max-sandboxes 30", func(s stored) bool { return *s.Runtime.MaxConcurrent == 30 }},
	}
	for seed := range uint64(25) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := emptyWorld(t)
			w.inits("")
			order := rand.New(rand.NewPCG(seed, 0)).Perm(len(steps))
			for done, i := range order {
				w.inits(steps[i].flags)
				now := w.stored()
				for _, earlier := range order[:done+1] {
					require.True(t, steps[earlier].holds(now), "%s after %s", steps[earlier].flags, steps[i].flags)
				}
				class := sandboxspec.WithDefaults(&now.Class)
				require.Equal(t, "/work", sandboxpod.WorkingDir(class), steps[i].flags)
				require.True(t, class.HasSnapshots() && class.HasTransparentNetwork(), steps[i].flags)
				require.NotNil(t, now.Pool, steps[i].flags)
				require.Contains(t, w.inits(steps[i].flags), "Nothing had to be changed", steps[i].flags)
			}
		})
	}
}

func TestInit_AFeatureThatIsTurnedOffAgain_LeavesTheClassAsItWas(t *testing.T) {
	for _, flag := range []string{"--root", "--e2b", "--full-root", "--gateway-only", "--internet"} {
		w := emptyWorld(t)
		w.inits("--allow a.example.com --disk 3Gi")
		want := w.stored()
		w.inits(flag)
		require.NotEqual(t, want, w.stored(), flag)
		w.inits(flag + "=false")
		got := w.stored()
		got.Class.Resources.Requests, got.Class.Connections = want.Class.Resources.Requests, want.Class.Connections
		assert.Equal(t, want, got, flag)
	}
}

func TestInit_Evaluations_OnAnExistingClass_KeepsWhatWasChosen_AndHasDockersFolder(t *testing.T) {
	w := emptyWorld(t)
	w.inits("--memory 3Gi --allow a.example.com", "--full-root", "--evaluations")
	got := w.stored()
	assertYAML(t, `{cpu: "8", memory: 3Gi, ephemeral-storage: 50Gi}`, got.Class.Resources.Limits)
	assert.Empty(t, got.Class.WorkingDir)
	assert.Nil(t, got.Pool)
	w.inits("--groups=false", "--evaluations")
	assert.False(t, w.stored().Class.AllowedSettings.Groups)
}

func TestInit_Project_GetsANewClass_AndStaysWhenSomethingElseChanges(t *testing.T) {
	w := emptyWorld(t)
	w.inits("--image node:26 --allow a.example.com")
	earlier := w.stored().Class
	assert.Contains(t, w.inits("--project shop"), "SandboxClass my-agent-shell-2 created")
	w.inits("--memory 3Gi")
	got := w.stored()
	assert.Equal(t, "projects/shop", got.Declared.TargetPath)
	assert.Equal(t, "node:26 /work [a.example.com]", fmt.Sprint(got.Class.Image+" "+got.Class.Filesystem.Workspace.MountPath+" ", got.Hosts))
	assert.Nil(t, got.Pool)
	kept := &v1alpha1.SandboxClass{}
	w.get("my-agent-shell", kept)
	assert.Equal(t, earlier, kept.Spec, "its claims still need it")
}

func TestInit_AClassOfTheLastRelease_KeepsItsFolderAndItsSpace(t *testing.T) {
	class := &v1alpha1.SandboxClass{ObjectMeta: named("my-agent-shell")}
	require.NoError(t, yaml.UnmarshalStrict([]byte(`{image: a, user: {name: user}, toolServer: {}, ports: [{name: mcp, port: 1}],
  env: [{name: HOME, value: /home/user}], resources: {limits: {cpu: 1, memory: 512Mi}},
  filesystem: {workspace: {mountPath: /home/user}, scratch: [{name: work, mountPath: /workspace, sizeLimit: 30Gi}]}}`), &class.Spec))
	w := emptyWorld(t)
	w.others = append(w.others, class)
	w.inits("--e2b --memory 1Gi")
	assert.Equal(t, class.Spec.Filesystem.Workspace, w.stored().Class.Filesystem.Workspace)

	w.inits("--full-root")
	got := w.stored()
	assert.Equal(t, "my-agent-shell-2 /home/user", got.Declared.ClassRef.Name+" "+got.Class.WorkingDir)
	assert.Greater(t, got.Class.Resources.Limits.StorageEphemeral().Value(), int64(30<<30))
	assertYAML(t, `{ephemeral-storage: "0"}`, got.Class.Resources.Requests)
}

func TestInit_AChangeThatWouldStrandSnapshots_IsRefused_AndNamesThem(t *testing.T) {
	snapshot := func(name, runtime string, suspension bool) client.Object {
		return &v1alpha1.SandboxSnapshot{ObjectMeta: named("snap-" + name), Spec: v1alpha1.SandboxSnapshotSpec{
			AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: runtime}, Name: name, Suspension: suspension,
			Settings: v1alpha1.SandboxSettings{Image: "example.com/a:1"}, User: "65532",
		}}
	}
	for flags, refused := range map[string]bool{
		"--full-root": true, "--root": true, "--e2b": true, "--snapshots=false": true, "--project shop": true,
		"--image example.com/a:2": true, "--image example.com/a:2 --images example.com/a": false,
		"--memory 1Gi --allow a.example.com --reuse": false,
	} {
		w := emptyWorld(t)
		w.others = append(w.others, snapshot("base", "my-agent", false), snapshot("paused", "my-agent", true),
			snapshot("foreign", "other", false))
		w.inits("--image example.com/a:1")
		before := w.stored()
		code, said := w.run("init --apply " + flags)
		assert.Equal(t, refused, code != 0, said)
		if refused {
			assert.Contains(t, said, "could no longer be used: base\n", flags)
			assert.Equal(t, before, w.stored(), flags)
		}
	}
}

func TestInit_WithoutOnePermission_WritesNothing_AndNamesTheRole(t *testing.T) {
	w := emptyWorld(t)
	fails("create AgentRuntime", apierrors.NewForbidden(v1alpha1.Resource("agentruntimes"), "", errors.New("no")))(w)
	code, said := w.run("init --apply --full-root --allow a.example.com")
	assert.Equal(t, 1, code)
	assert.Contains(t, said, `kubectl create rolebinding 'sandbox-setup-o'\''neil' -n agents `+
		`--clusterrole=omnia-sandboxes:setup --user='o'\''neil'`)
	assert.Empty(t, w.connections())
	assert.Empty(t, w.namespaceLabels())
}

func TestInit_OnOmnia_LeavesItsObjectsAlone_AndSaysWhatTheyNeed(t *testing.T) {
	w := emptyWorld(t)
	w.served.Resources[0].APIResources[0].Kind = "PromptPack"
	said := w.inits("--internet")
	assert.Regexp(t, "(?s)cluster has Omnia.*name: my-agent-shell.*role: my-agent-internet.*enabled: true", said)
	assert.True(t, strings.HasSuffix(said, "\nConnection my-agent-internet created\nSandboxClass my-agent-shell created\n"), said)
}

func TestInit_BadFlags_AreNamed_AndChangeNothing(t *testing.T) {
	for flags, want := range map[string]string{
		"--memory 512":            `--memory is "512", which is less than 64Mi`,
		"--disk 1GB":              `--disk is "1GB"`,
		"--workdir testbed":       "spec.workingDir: Invalid value",
		"--allow 10.0.0.1":        "must be a DNS name",
		"--secret s":              "apply to named hosts",
		"--pool -1":               `--pool is "-1": give a number from 0 to 1000`,
		"--pool 1001":             `--pool is "1001"`,
		"--pool 1 --project shop": "--pool cannot be combined with a project",
		"--project=":              "--project is empty",
		"--max-sandboxes 0":       `--max-sandboxes is "0"`,
		"--idle-timeout 2d":       "such as 30m or 24h",
		"--reuse --project shop":  "cannot be combined with filesystem.workspace",
	} {
		w := emptyWorld(t)
		w.inits("")
		before := w.stored()
		_, said := w.run("init --apply " + flags)
		assert.Contains(t, said, want)
		assert.Equal(t, before, w.stored())
	}
}

func TestInit_E2B_HasSnapshots_AndOneLimitForAllFolders(t *testing.T) {
	class := sandboxspec.WithDefaults(&printedClass(t, "--e2b --disk 2Gi").Spec)
	assert.True(t, class.HasSnapshots())
	assertYAML(t, `{scratch: [{name: home, mountPath: /home/user, sizeLimit: 2Gi},
  {name: work, mountPath: /workspace, sizeLimit: 2Gi}, {name: sandbox-tmp, mountPath: /tmp, sizeLimit: 2Gi, medium: Disk}]}`,
		class.Filesystem)
	assert.Equal(t, "2Gi", class.Resources.Limits.StorageEphemeral().String())
}

func TestInit_RepeatedWithTheSameAPI_KeepsItsConnection_UnlessAFlagDescribesIt(t *testing.T) {
	w := emptyWorld(t)
	w.stdin = "s3cret"
	w.inits("--api openai --api-url https://a.example.com", "--api openai")
	assert.Equal(t, []string{"a.example.com"}, w.stored().Hosts)
	w.inits("--api openai --api-url https://b.example.com")
	assert.Equal(t, []string{"b.example.com"}, w.stored().Hosts)
}
