package plugin

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
)

const enforce = "pod-security.kubernetes.io/enforce"

type labelSet = map[string]string

func inNamespace(labels labelSet) func(*world) {
	return func(w *world) {
		w.others = append(w.others, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "agents", Labels: labels}})
	}
}

func allOf(changes ...func(*world)) func(*world) {
	return func(w *world) {
		for _, change := range changes {
			change(w)
		}
	}
}

// namespaceLabels returns nil if the namespace does not exist.
func (w *world) namespaceLabels() labelSet {
	var list corev1.NamespaceList
	clear(w.unreadable)
	require.NoError(w.t, w.objects.List(w.t.Context(), &list))
	if len(list.Items) == 0 {
		return nil
	}
	return list.Items[0].Labels
}

// printedClass returns the class that init prints with these flags, once the server's own validation has accepted it.
func printedClass(t *testing.T, flags string) *v1alpha1.SandboxClass {
	code, said := emptyWorld(t).run("init " + flags)
	require.Zero(t, code, said)
	_, manifests, _ := strings.Cut(said, "# What a sandbox runs.")
	text, _, _ := strings.Cut("#"+manifests, "\n---\n")
	class := &v1alpha1.SandboxClass{ObjectMeta: named("")}
	require.NoError(t, yaml.UnmarshalStrict([]byte(text), class), text)

	defaulted, internal := class.DeepCopy(), &sandbox.SandboxClass{}
	v1alpha1.SetObjectDefaults_SandboxClass(defaulted)
	require.NoError(t, v1alpha1.Convert_v1alpha1_SandboxClass_To_sandbox_SandboxClass(defaulted, internal, nil))
	require.Empty(t, validation.ValidateSandboxClass(&internal.ObjectMeta, &internal.Spec, true))
	return class
}

func assertYAML(t *testing.T, want string, got any) {
	t.Helper()
	text, err := yaml.Marshal(got)
	require.NoError(t, err)
	assert.YAMLEq(t, want, string(text))
}

func TestInit_FullRoot_LeavesTheImageAsItIs(t *testing.T) {
	class := printedClass(t, "evals --full-root")
	assert.Equal(t, "evals-shell", class.Name)
	assert.True(t, class.Spec.FullRoot)
	assert.Nil(t, class.Spec.User)
	assert.Nil(t, class.Spec.Filesystem)
	assert.Nil(t, class.Spec.AllowedSettings)
	assert.Empty(t, class.Spec.Env)
	assertYAML(t, `{requests: {cpu: 50m, memory: 256Mi, ephemeral-storage: 256Mi}, `+
		`limits: {cpu: "1", memory: 2Gi, ephemeral-storage: 8Gi}}`, class.Spec.Resources)

	small := printedClass(t, "--full-root --disk 100Mi --memory 512Mi").Spec.Resources
	assert.Equal(t, "512Mi", small.Limits.Memory().String())
	assert.Equal(t, "64Mi", small.Requests.Memory().String())
	assert.Equal(t, "100Mi", small.Limits.StorageEphemeral().String())
	assert.Equal(t, "100Mi", small.Requests.StorageEphemeral().String())
}

func TestInit_FullRootForE2B_HasSudo_AndNoVolume(t *testing.T) {
	class := printedClass(t, "--full-root --e2b")
	assert.Equal(t, &v1alpha1.ClassUser{Name: "user", Sudo: true}, class.Spec.User)
	assert.Nil(t, class.Spec.Filesystem)
	assert.Empty(t, class.Spec.Env)
}

func TestInit_AllowedSettings_FollowTheFlags(t *testing.T) {
	const images, own = "--images example.com/a/*", `{cpu: "1", memory: 2Gi, ephemeral-storage: 8Gi}`
	for flags, want := range map[string]struct{ allowed, limits string }{
		images + ",example.org": {`{images: [example.com/a/*, example.org], maxCPU: "4", maxMemory: 8Gi, maxDisk: 20Gi}`, own},
		"--max-memory 2Gi":      {`{maxMemory: 2Gi}`, own},
		images + " --memory 16Gi --max-cpu 8": {
			`{images: [example.com/a/*], maxCPU: "8", maxMemory: 16Gi, maxDisk: 20Gi}`, `{cpu: "1", memory: 16Gi, ephemeral-storage: 8Gi}`,
		},
		"--full-root --max-cpu 500m --max-disk 2Gi": {
			`{maxCPU: 500m, maxDisk: 2Gi}`, `{cpu: 500m, memory: 2Gi, ephemeral-storage: 2Gi}`,
		},
	} {
		t.Run(flags, func(t *testing.T) {
			class := printedClass(t, flags)
			assertYAML(t, want.allowed, class.Spec.AllowedSettings)
			assertYAML(t, want.limits, class.Spec.Resources.Limits)
		})
	}
}

func TestInit_FullRoot_BadFlags_CreateNothing(t *testing.T) {
	for flags, want := range map[string]string{
		"--root --e2b":                  "--e2b and --root cannot be combined",
		"a --name b":                    "either as an argument or as --name",
		"--images=":                     "--images is empty",
		"--images python":               `images[0]: Invalid value: "python": must begin with a registry's host`,
		"--images example.com,*":        `Invalid value: "*"`,
		"--images example.com/*/a":      `Invalid value: "example.com/*/a"`,
		"--images example.com,":         `Invalid value: ""`,
		"--max-cpu 4cores":              `--max-cpu is "4cores", which must be a number of CPUs: did you mean 4?`,
		"--max-cpu 0":                   "must be at least 50m",
		"--max-memory 8":                "did you mean 8Gi?",
		"--max-disk=":                   "--max-disk is empty",
		"--disk 30Gi --max-disk 20Gi":   "--disk is 30Gi, which is more than --max-disk of 20Gi",
		"--images " + tooManyPatterns(): "images: Too many: 65",
	} {
		w := newWorld(t)
		code, said := w.run("init --apply --full-root " + flags)
		assert.Equal(t, 1, code, flags)
		assert.Contains(t, said, want)
		assert.Empty(t, w.calls())
		assert.Nil(t, w.namespaceLabels(), flags)
	}
}

func tooManyPatterns() string { return strings.Repeat("example.com,", 64) + "example.org" }

func TestInit_FullRoot_SeesToTheNamespace(t *testing.T) {
	const command = "kubectl label --overwrite namespace agents sandbox.omnia/full-root=allowed"
	denied := apierrors.NewForbidden(corev1.Resource("namespaces"), "agents", errors.New("no"))
	unreadable := func(w *world) { w.unreadable = map[string]error{"Namespace": denied} }
	existing := func(fullRoot bool) func(*world) {
		return func(w *world) {
			class := printedClass(t, fmt.Sprint("--full-root=", fullRoot))
			w.others = append(w.others, class)
		}
	}
	baseline, restricted := labelSet{enforce: "baseline"}, labelSet{enforce: "restricted"}
	allowed := labelSet{enforce: "baseline", v1alpha1.LabelFullRoot: "allowed"}
	for name, tt := range map[string]struct {
		change  func(*world)
		applies bool
		labels  labelSet
		says    string
	}{
		"a new one":           {asIs, true, allowed, "Namespace agents created.*baseline"},
		"an existing one":     {inNamespace(baseline), true, allowed, "Namespace agents labelled sandbox.omnia/full-root=allowed"},
		"one without a level": {inNamespace(nil), true, labelSet{v1alpha1.LabelFullRoot: "allowed"}, "labelled"},
		"a second run":        {allOf(inNamespace(allowed), existing(true), fails("patch", denied)), true, allowed, "ToolRegistry"},
		"no right to label": {
			allOf(inNamespace(baseline), fails("patch", denied)), true, baseline, "administrator runs:\n  " + command + "\n",
		},
		"no right to read": {allOf(inNamespace(baseline), unreadable, fails("patch", denied)), true, baseline, "runs:\n  " + command + "\n"},
		"no right to create": {
			fails("create", denied), false, nil, "kubectl create namespace agents\n  " + command + " " + enforce + "=baseline",
		},
		"a broken connection": {
			allOf(inNamespace(baseline), fails("patch", errors.New("EOF"))), false, baseline, "nothing was changed: EOF",
		},
		"a restricted one": {
			inNamespace(restricted), false, restricted, "enforces the restricted.*\n  " + command + " " + enforce + "=baseline",
		},
		"a class that would stop working": {
			allOf(inNamespace(baseline), existing(false), fails("patch", denied)), false, baseline,
			"nothing was changed.*\nAsk an administrator to run:\n  " + command,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := emptyWorld(t)
			w.others = nil
			tt.change(w)
			code, said := w.run("init --full-root --apply")
			assert.Equal(t, tt.applies, code == 0, said)
			assert.Equal(t, tt.applies, strings.Contains(said, "AgentRuntime my-agent created"))
			assert.Regexp(t, tt.says, said)
			assert.Equal(t, tt.labels, w.namespaceLabels())
		})
	}
}

func TestInit_FullRootWithoutApply_NamesTheLabel_AndChangesNothing(t *testing.T) {
	for level, warns := range map[string]bool{"baseline": false, "restricted": true} {
		w := newWorld(t)
		inNamespace(labelSet{enforce: level})(w)
		code, said := w.run("init --full-root")
		assert.Zero(t, code)
		assert.Contains(t, said, "\n  kubectl label --overwrite namespace agents sandbox.omnia/full-root=allowed")
		assert.NotContains(t, said, "kind: Namespace")
		assert.Equal(t, warns, strings.Contains(said, "Warning: namespace agents enforces the restricted"))
		assert.Equal(t, labelSet{enforce: level}, w.namespaceLabels())
	}
}

func TestInit_ImagesWithoutFullRoot_LeavesTheNamespaceAlone(t *testing.T) {
	w := emptyWorld(t)
	w.others[len(w.others)-1].SetLabels(labelSet{enforce: "restricted"})
	code, said := w.run("init --images example.com --apply")
	assert.Zero(t, code)
	assert.NotContains(t, said, "full")
	assert.Equal(t, labelSet{enforce: "restricted"}, w.namespaceLabels())
}

func TestAllow_AClassWithFullRoot_KeepsAllElse(t *testing.T) {
	w, class := newWorld(t), printedClass(t, "--full-root --e2b --images example.com")
	want := class.Spec.DeepCopy()
	w.registry.Spec.Sandboxes[0].ClassRef.Name = class.Name
	w.registry.Spec.Sandboxes[0].ClassRef.Kind = "SandboxClass"
	w.others = append(w.others, class)
	code, said := w.run("allow packages.example.com --name packages")
	require.Zero(t, code, said)
	require.NoError(t, w.objects.Get(t.Context(), client.ObjectKeyFromObject(class), class))
	want.Connections = []v1alpha1.ClassConnection{{Role: "packages"}}
	assert.Equal(t, want, &class.Spec)
}

func TestInit_Reuse_IsOptIn_AndHasNoServiceOrWorkspace(t *testing.T) {
	assert.False(t, printedClass(t, "--evaluations --no-network").Spec.Reuse)
	spec := printedClass(t, "--reuse --e2b").Spec
	assert.True(t, spec.Reuse && spec.GatewayOnly)
	assert.Nil(t, spec.Filesystem.Workspace)
}

func TestInit_GatewayOnly_IsOptIn(t *testing.T) {
	assert.False(t, printedClass(t, "").Spec.GatewayOnly)
	assert.True(t, printedClass(t, "--gateway-only").Spec.GatewayOnly)
}

func TestInit_Evaluations_ReservesOneCPUAndPermitsMuch_OnceANetworkIsChosen(t *testing.T) {
	spec := printedClass(t, "--evaluations --internet").Spec
	assert.True(t, spec.Evaluations && spec.FullRoot && spec.HasSnapshots() && spec.GatewayOnly)
	assertYAML(t, `{requests: {cpu: "1", memory: 256Mi, ephemeral-storage: 256Mi}, `+
		`limits: {cpu: "8", memory: 16Gi, ephemeral-storage: 50Gi}}`, spec.Resources)
	assertYAML(t, `{images: [docker.io/*], maxCPU: "16", maxMemory: 64Gi, maxDisk: 100Gi, groups: true}`,
		spec.AllowedSettings)
	assertYAML(t, `{cpu: "2", memory: 4Gi, ephemeral-storage: 50Gi}`,
		printedClass(t, "--evaluations --no-network --max-cpu 2 --memory 4Gi").Spec.Resources.Limits)
	assertYAML(t, `{cpu: 1500m, memory: 256Mi, ephemeral-storage: 256Mi}`,
		printedClass(t, "--evaluations --no-network --cpu-request 1.5").Spec.Resources.Requests)
	assert.Equal(t, "500m", printedClass(t, "--evaluations --no-network --max-cpu 0.5").Spec.Resources.Requests.Cpu().String())
	assert.Equal(t, "1", printedClass(t, "--cpu-request 1").Spec.Resources.Requests.Cpu().String())

	for flags, want := range map[string]string{
		"":                           "needs a choice of network",
		"--internet --no-network":    "give one of them",
		"--internet --cpu-request 9": "must not be above the limit 8",
		"--internet --cpu-request x": `--cpu-request is "x"`,
		"--internet --e2b":           "--e2b and --evaluations cannot be combined",
	} {
		code, said := newWorld(t).run("init --evaluations " + flags)
		assert.NotZero(t, code)
		assert.Contains(t, said, want)
	}
}
