package integration

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	applyv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/applyconfiguration/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// server owns what acquire, touch, release and the controller write.
const server = "sandbox-apiserver"

// owned are the fields, and what they stand in, that managedFields give to a manager for its updates of one subresource.
func owned(t *testing.T, claim *v1alpha1.SandboxClaim, manager, subresource string) sets.Set[string] {
	t.Helper()
	fields := sets.New[string]()
	for _, entry := range claim.ManagedFields {
		if entry.Manager != manager || entry.Operation != metav1.ManagedFieldsOperationUpdate || entry.Subresource != subresource {
			continue
		}
		assert.Equal(t, v1alpha1.SchemeGroupVersion.String(), entry.APIVersion)
		assert.False(t, entry.Time.IsZero())
		set := &fieldpath.Set{}
		require.NoError(t, set.FromJSON(bytes.NewReader(entry.FieldsV1.GetRawBytes())))
		for path := range set.All() {
			for i := range path {
				fields.Insert(path[:i+1].String())
			}
		}
	}
	return fields
}

func TestManagedFields_OfAnAcquiredClaim_SayWhoWroteWhat(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claim := w.bound("s")
	acquire := owned(t, claim, server, "")
	for _, field := range []string{".spec.sessionID", ".spec.handle", ".spec.agentRuntimeRef.name", ".spec.classRef.name", ".spec.maxInstances",
		".metadata.ownerReferences", ".metadata.labels." + v1alpha1.LabelSession} {
		assert.Contains(t, acquire, field, "acquire wrote it")
	}
	assert.NotContains(t, acquire, ".status")
	assert.Len(t, claim.ManagedFields, 1, "the controllers' writes of its status are not tracked")
}

func TestManagedFields_TouchTakesWhatItWrites(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claim := w.bound("s")
	claims := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace)
	at := time.Now().Add(time.Hour).UTC().Format(metav1.RFC3339Micro)
	claim, err := claims.Patch(t.Context(), claim.Name, types.MergePatchType, []byte(`{"status":{"releaseAt":"`+at+`","lastUsedAt":"`+at+`"}}`),
		metav1.PatchOptions{FieldManager: "person"}, "status")
	require.NoError(t, err)
	require.Contains(t, owned(t, claim, "person", "status"), ".status.lastUsedAt")

	_, err = w.agent.SandboxV1alpha1().SandboxClaims(w.namespace).Touch(t.Context(), claim.Name, &v1alpha1.SandboxTouch{}, metav1.CreateOptions{})
	require.NoError(t, err)
	claim, err = claims.Get(t.Context(), claim.Name, metav1.GetOptions{})
	require.NoError(t, err)
	require.Nil(t, claim.Status.ReleaseAt, "a touch withdraws a release")
	assert.Contains(t, owned(t, claim, server, "status"), ".status.lastUsedAt")
	assert.Empty(t, owned(t, claim, "person", "status"))
}

func TestApply_OfAClass_MergesListsByTheirKeys(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	classes := w.Sandbox.SandboxV1alpha1().SandboxClasses(w.namespace)
	w.Create(t, framework.MakeClass("shared").In(w.namespace))
	env := func(manager string, variables ...string) (*v1alpha1.SandboxClass, error) {
		spec := applyv1alpha1.SandboxClassSpec()
		for _, name := range variables {
			spec.WithEnv(applyv1alpha1.EnvVar().WithName(name).WithValue("of-" + manager))
		}
		return classes.Apply(t.Context(), applyv1alpha1.SandboxClass("shared", w.namespace).WithSpec(spec), metav1.ApplyOptions{FieldManager: manager})
	}
	_, err := env("a", "ONE", "TWO")
	require.NoError(t, err)
	got, err := env("b", "THREE")
	require.NoError(t, err)
	assert.Equal(t, []v1alpha1.EnvVar{{Name: "ONE", Value: "of-a"}, {Name: "TWO", Value: "of-a"}, {Name: "THREE", Value: "of-b"}}, got.Spec.Env)
	_, err = env("b", "ONE", "THREE")
	require.True(t, apierrors.IsConflict(err), "got %v", err)
	assert.Contains(t, err.Error(), `conflict with "a": .spec.env[name="ONE"].value`)
	got, err = env("a", "TWO")
	require.NoError(t, err)
	assert.Equal(t, []v1alpha1.EnvVar{{Name: "TWO", Value: "of-a"}, {Name: "THREE", Value: "of-b"}}, got.Spec.Env, "what its one owner drops is removed")
	assert.EqualValues(t, 4, got.Generation)
}

func TestFieldSelectors(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claims := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace)
	w.Create(t,
		framework.MakeRuntime("other", w.namespace).Obj(),
		framework.MakeClaim("bound", w.namespace, runtimeName, w.class).Session("s1").Handle("shell/default").Obj(),
		framework.MakeClaim("failed", w.namespace, runtimeName, "none").Session("s2").Handle("shell/second").Obj(),
		framework.MakeClaim("foreign", w.namespace, "other", "none").Session("s1").Obj())
	w.Claim(t, w.namespace, "bound", framework.Bound)
	w.Claim(t, w.namespace, "failed", framework.Failed)
	w.Claim(t, w.namespace, "foreign", framework.Failed)

	for selector, want := range map[string][]string{
		"metadata.name=bound":                      {"bound"},
		"spec.agentRuntimeRef.name=" + runtimeName: {"bound", "failed"},
		"spec.sessionID=s1":                        {"bound", "foreign"},
		"spec.handle=shell/second":                 {"failed"},
		"status.phase=Failed":                      {"failed", "foreign"},
	} {
		t.Run(selector, func(t *testing.T) {
			list, err := claims.List(t.Context(), metav1.ListOptions{FieldSelector: selector})
			require.NoError(t, err)
			var got []string
			for _, claim := range list.Items {
				got = append(got, claim.Name)
			}
			assert.Equal(t, want, got)
		})
	}
}
