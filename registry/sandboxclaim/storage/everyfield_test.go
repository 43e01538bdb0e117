package storage

import (
	"context"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// samples are the values of the types that fill cannot derive. Add one for a setting that is an enumeration.
var samples = []any{resource.MustParse("1"), metav1.NewTime(began), metav1.NewMicroTime(began)}

// fill sets a value, and all that it contains, to something other than zero.
func fill(v reflect.Value) {
	for _, sample := range samples {
		if reflect.TypeOf(sample) == v.Type() {
			v.Set(reflect.ValueOf(sample))
			return
		}
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("filled")
	case reflect.Int32, reflect.Int64:
		v.SetInt(1)
	case reflect.Pointer:
		v.Set(filled(v.Type().Elem()).Addr())
	case reflect.Slice:
		v.Set(reflect.Append(v, filled(v.Type().Elem())))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(filled(v.Type().Key()), filled(v.Type().Elem()))
	case reflect.Struct:
		for field := range v.Type().Fields() {
			fillField(v, field)
		}
	default:
		panic("add a sample of " + v.Type().String())
	}
}

// fieldSamples are for the fields in which not every value of their type is valid.
var fieldSamples = map[string]any{
	"Image": "example.com/filled", "Memory": new(resource.MustParse("1Gi")), "Disk": new(resource.MustParse("2Gi")),
	"SharedMemory": new(resource.MustParse("128Mi")), "Hosts": &sandbox.AllowedHosts{},
	"Group": groupOf("default"), "Volumes": []sandbox.VolumeMount{{Name: "files", MountPath: "/files", Access: "ReadOnly"}},
}

func fillField(of reflect.Value, field reflect.StructField) {
	if sample, special := fieldSamples[field.Name]; special {
		of.FieldByIndex(field.Index).Set(reflect.ValueOf(sample))
		return
	}
	fill(of.FieldByIndex(field.Index))
}

func filled(of reflect.Type) reflect.Value {
	v := reflect.New(of).Elem()
	fill(v)
	return v
}

// withEachField returns, by the name of each field of a struct, a copy of base in which that field is filled.
func withEachField[T any](base T) map[string]T {
	out := map[string]T{}
	for field := range reflect.TypeFor[T]().Fields() {
		one := base
		fillField(reflect.ValueOf(&one).Elem(), field)
		out[field.Name] = one
	}
	return out
}

// newPermissiveWorld has a class that permits every setting, and with which each makes a difference.
func newPermissiveWorld(t *testing.T) *world {
	w := newWorld(t, 10)
	class := &v1alpha1.SandboxClassSpec{Image: image, ToolServer: &v1alpha1.ToolServer{PublicPreviews: true}, Snapshots: new(true)}
	class.FullRoot = true
	class.Volumes = []v1alpha1.DataVolume{{Name: "files", Image: image, MountPath: "/data", Optional: true}}
	class.GPUs = &v1alpha1.ClassGPUs{Resource: "example.com/gpu", Max: 1}
	w.labelNamespace(allowsFullRoot)
	class.AllowedSettings = &v1alpha1.AllowedSettings{
		Images: []string{"example.com"}, MaxCPU: new(resource.MustParse("4")),
		MaxMemory: new(resource.MustParse("4Gi")), MaxDisk: new(resource.MustParse("4Gi")), Groups: true,
	}
	return w.withClass(class)
}

func newWorldWithProjects(t *testing.T) *world {
	w := newWorld(t, 10)
	w.registry.Spec.Sandboxes[0].TargetPath = "folders"
	return w.withClass(&v1alpha1.SandboxClassSpec{
		Image: image, ToolServer: &v1alpha1.ToolServer{PublicPreviews: true},
		Filesystem: &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/work"}},
		Projects:   &v1alpha1.ClassProjects{HomePath: "/home/sandbox"},
	})
}

func (w *world) withClass(class *v1alpha1.SandboxClassSpec) *world {
	w.config.Classes = func(context.Context, string, v1alpha1.ClassReference, string) (*v1alpha1.SandboxClassSpec,
		[]txn.Condition, error) {
		return class, nil, nil
	}
	w.reconfigure()
	return w
}

// assertSettings checks the settings of the session s: as they are listed, and as a new Sandbox is resolved from them.
func assertSettings(w *world, want sandbox.SandboxSettings, when string) {
	w.t.Helper()
	claim := w.get(shellClaim)
	variables, err := sandboxclaim.NewVariables(w.config.Keys, nil, nil).Open(claim)
	require.NoError(w.t, err)
	assert.Equal(w.t, want.Variables, variables, "the variables %s", when)
	want.Variables = nil

	requested := sandboxspec.RequestOf(sandboxclaim.Versioned(claim)).Settings
	resolved := restutil.Convert(&requested, v1alpha1.Convert_v1alpha1_SandboxSettings_To_sandbox_SandboxSettings)
	assert.Equal(w.t, want, *resolved, "the request for a Sandbox %s", when)

	page, err := w.search(w.agent(), sandbox.SandboxSearchSpec{})
	require.NoError(w.t, err)
	require.Len(w.t, page.Items, 1)
	listed := *page.Items[0].Settings
	listed.Metadata = page.Items[0].Metadata
	assert.Equal(w.t, want, listed, "the listing %s", when)
}

func TestEverySetting_SurvivesAResumeAReplacementAndARetry_AndIsListed(t *testing.T) {
	cases := withEachField(sandbox.SandboxSettings{})
	cases["all"] = filled(reflect.TypeFor[sandbox.SandboxSettings]()).Interface().(sandbox.SandboxSettings)
	for name, settings := range cases {
		t.Run(name, func(t *testing.T) {
			w := newPermissiveWorld(t)
			settings.Group = nil         // a member is neither resumed nor replaced
			if settings.Snapshot != "" { // which brings its image
				settings.Image = fieldSamples["Image"].(string)
				w = withSnapshotOrigin(t, sandbox.SandboxSettings{Image: settings.Image})
				w.taken("one", settings.Snapshot)
				require.NoError(t, w.deleteClaim(w.get(shellClaim)))
				settings.Project = "" // it needs a workspace
			}
			if settings.Project != "" {
				w = newWorldWithProjects(t)
			}
			acquire := func(body *sandbox.SandboxAcquire) *sandbox.SandboxAcquireStatus {
				t.Helper()
				got, err := w.acquire(w.agent(), anyClaim, body)
				require.NoError(t, err, "a new setting may need a sample, or a permission in newPermissiveWorld")
				return got
			}
			require.True(t, acquire(acquireWith("s", settings)).Created)
			assertSettings(w, settings, "after the create")
			require.False(t, acquire(acquireWith("s", settings)).Created, "a caller may repeat the settings")

			w.sleeps(shellClaim)
			require.Equal(t, v1alpha1.ReasonResuming, acquire(acquireOf("s", "shell/default", 0)).Reason)
			assertSettings(w, settings, "after a resume")

			w.becomes(shellClaim, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "")
			require.True(t, acquire(acquireOf("s", "shell/default", 0)).Created)
			assertSettings(w, settings, "after a replacement")

			retry := acquireOf("s", "shell/default", 0)
			retry.Spec.MustExist = true
			retry.Spec.Replaces = w.becomes(shellClaim, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "").UID
			require.True(t, acquire(retry).Created)
			assertSettings(w, settings, "after a retry")
			if settings.Project != "" {
				assert.Equal(t, "folders/"+settings.Project, w.get(shellClaim).Spec.TargetPath)
			}
		})
	}
}

func TestEverySetting_IsFixedAtCreation(t *testing.T) {
	w := newPermissiveWorld(t)
	w.hold("s", "shell/default")
	// If the cache does not have the claim yet, the call first tries to create one with its own settings.
	for _, lagging := range []bool{true, false} {
		w.reads.lagging.Store(lagging)
		for name, settings := range withEachField(sandbox.SandboxSettings{}) {
			_, err := w.acquire(w.agent(), anyClaim, acquireWith("s", settings))
			require.True(t, v1alpha1.IsDeclarationMismatch(err), "%s, lagging cache %t: %v", name, lagging, err)
			assert.Contains(t, strings.ToLower(err.Error()), "settings."+strings.ToLower(name)+",")
		}
	}
	_, err := w.acquire(w.agent(), anyClaim, acquireWith("s", sandbox.SandboxSettings{Metadata: map[string]string{}}))
	assert.NoError(t, err, "the packages send empty maps")
}

func TestClaimSettings_HoldNoVariables_AndOnlyAcquireWritesThem(t *testing.T) {
	w := newPermissiveWorld(t)
	asked := sandbox.SandboxSettings{AutoResume: true, Variables: map[string]string{"KEY": "secret"}}
	_, err := w.acquire(w.agent(), anyClaim, acquireWith("s", asked))
	require.NoError(t, err)
	stored := &sandbox.SandboxSettings{AutoResume: true}
	claim := w.get(shellClaim)
	assert.Equal(t, stored, claim.Spec.Settings)

	update := func(settings *sandbox.SandboxSettings) error {
		claim := w.get(shellClaim).DeepCopy()
		claim.Spec.Settings = settings
		_, _, err := w.Claims.Update(sandboxclaim.WithoutSubresource(w.agent()), shellClaim,
			rest.DefaultUpdatedObjectInfo(claim),
			nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
		return err
	}
	require.NoError(t, update(nil), "an update may leave the field out")
	assert.Equal(t, stored, w.get(shellClaim).Spec.Settings)
	require.ErrorContains(t, update(&sandbox.SandboxSettings{}), "is immutable")

	_, err = w.byHand(&sandbox.SandboxClaim{Spec: sandbox.SandboxClaimSpec{Settings: stored}})
	assert.ErrorContains(t, err, "spec.settings can be set only by the server")
}
