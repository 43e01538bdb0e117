package fake_test

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	apply "github.com/altairalabs/omnia-sandboxes/generated/applyconfiguration/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/fake"
)

func TestNewClientset_CreatesEveryKind(t *testing.T) {
	group := reflect.ValueOf(fake.NewClientset().SandboxV1alpha1())
	created := 0
	for method, getter := range group.Methods() {
		if method.Type.NumOut() != 1 {
			continue
		}
		create, isClient := method.Type.Out(0), method.Type.Out(0).Kind() == reflect.Interface
		if _, creates := create.MethodByName("Create"); !isClient || !creates {
			continue
		}
		namespace := []reflect.Value{reflect.ValueOf("team")}[:getter.Type().NumIn()]
		call := getter.Call(namespace)[0].MethodByName("Create")
		object := reflect.New(call.Type().In(1).Elem())
		object.Interface().(metav1.Object).SetName("one")
		results := call.Call([]reflect.Value{reflect.ValueOf(t.Context()), object, reflect.ValueOf(metav1.CreateOptions{})})
		assert.Nil(t, results[1].Interface(), method.Name)
		created++
	}
	assert.GreaterOrEqual(t, created, 12)
}

func TestNewClientset_Apply_TracksFields_WhichExtractReturns(t *testing.T) {
	pools := fake.NewClientset().SandboxV1alpha1().SandboxPools("team")
	ours := apply.SandboxPool("warm", "team").WithSpec(apply.SandboxPoolSpec().WithSandbox("shell"))
	theirs := apply.SandboxPool("warm", "team").WithSpec(apply.SandboxPoolSpec().WithReplicas(3))
	_, err := pools.Apply(t.Context(), ours, metav1.ApplyOptions{FieldManager: "ours"})
	require.NoError(t, err)

	pool, err := pools.Apply(t.Context(), theirs, metav1.ApplyOptions{FieldManager: "theirs"})

	require.NoError(t, err)
	assert.Equal(t, "shell", pool.Spec.Sandbox)
	assert.EqualValues(t, 3, *pool.Spec.Replicas)
	extracted, err := apply.ExtractSandboxPool(pool, "ours")
	require.NoError(t, err)
	assert.Equal(t, ours, extracted)
}

func TestClientsets_FindASandboxThatTheyWereGiven(t *testing.T) {
	given := &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "one"}}
	for _, clientset := range []*fake.Clientset{fake.NewClientset(given), fake.NewSimpleClientset(given)} {
		list, err := clientset.SandboxV1alpha1().Sandboxes("team").List(t.Context(), metav1.ListOptions{})
		require.NoError(t, err)
		assert.Len(t, list.Items, 1)
	}
}
