package sharing

import (
	"fmt"
	goruntime "runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/install"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

var began = time.Date(2026, 1, 2, 3, 4, 5, 0, time.Local)

type getter struct{ config *storagebackend.Config }

func (g getter) GetRESTOptions(resource schema.GroupResource, _ runtime.Object) (generic.RESTOptions, error) {
	return generic.RESTOptions{StorageConfig: g.config.ForResource(resource)}, nil
}

// codecs gives the codec that objects are stored by, and the one that Options makes of it.
func codecs(t *testing.T) (plain, shared runtime.Codec) {
	t.Helper()
	scheme := runtime.NewScheme()
	install.Install(scheme)
	plain = serializer.NewCodecFactory(scheme).LegacyCodec(v1alpha1.SchemeGroupVersion)
	options, err := Options(getter{storagebackend.NewDefaultConfig("/", plain)}).GetRESTOptions(sandbox.Resource("sandboxclaims"), nil)
	require.NoError(t, err)
	return plain, options.StorageConfig.Codec
}

func decoded[T runtime.Object](t *testing.T, codec runtime.Codec, object T) T {
	t.Helper()
	stored, err := runtime.Encode(codec, object)
	require.NoError(t, err)
	out, err := runtime.Decode(codec, stored)
	require.NoError(t, err)
	return out.(T)
}

// What the server owns of a claim that acquire wrote.
const (
	specFields = `{"f:metadata":{"f:labels":{".":{},"f:omnia.altairalabs.ai/sandbox-agent-runtime":{},"f:omnia.altairalabs.ai/sandbox-session":{}},` +
		`"f:ownerReferences":{".":{},"k:{\"uid\":\"runtime-uid\"}":{}}},"f:spec":{"f:agentRuntimeRef":{".":{},"f:name":{}},` +
		`"f:classRef":{".":{},"f:kind":{},"f:name":{}},"f:handle":{},"f:maxInstances":{},"f:sessionID":{}}}`
	statusFields = `{"f:status":{"f:addresses":{".":{},"f:mcp":{}},"f:boundAt":{},"f:conditions":{"k:{\"type\":\"Ready\"}":{".":{},` +
		`"f:lastTransitionTime":{},"f:message":{},"f:observedGeneration":{},"f:reason":{},"f:status":{},"f:type":{}}},` +
		`"f:lastUsedAt":{},"f:observedGeneration":{},"f:phase":{},"f:sandboxName":{}}}`
)

// meta is the metadata of the i-th object of a kind.
func meta(i int, kind string) metav1.ObjectMeta {
	owner := func(subresource, fields string) metav1.ManagedFieldsEntry {
		return metav1.ManagedFieldsEntry{
			Manager: "sandbox-apiserver", Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: v1alpha1.SchemeGroupVersion.String(),
			Time: &metav1.Time{Time: began}, FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(fields), Subresource: subresource,
		}
	}
	return metav1.ObjectMeta{
		Namespace: "agents", Name: fmt.Sprintf("my-agent-%s-%013d", kind, i), UID: types.UID(fmt.Sprintf("%036d", i)), CreationTimestamp: metav1.Time{Time: began},
		Labels:          map[string]string{v1alpha1.LabelAgentRuntime: "my-agent", v1alpha1.LabelSession: fmt.Sprintf("session-%d", i)},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "omnia.altairalabs.ai/v1alpha1", Kind: "AgentRuntime", Name: "my-agent", UID: "runtime-uid"}},
		ManagedFields:   []metav1.ManagedFieldsEntry{owner("", specFields), owner("status", statusFields)},
	}
}

func ready() []metav1.Condition {
	return []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonSandboxReady,
		Message: "the sandbox's pod is ready, and can be reached at its addresses", LastTransitionTime: metav1.Time{Time: began}}}
}

// boundClaim is the i-th claim, with all that it has once it is Bound.
func boundClaim(i int) *sandbox.SandboxClaim {
	return &sandbox.SandboxClaim{
		ObjectMeta: meta(i, "sbx"),
		Spec: sandbox.SandboxClaimSpec{
			AgentRuntimeRef: &sandbox.AgentRuntimeReference{Name: "my-agent"}, ClassRef: sandbox.ClassReference{Name: "shell", Kind: sandbox.ClusterSandboxClassKind},
			SessionID: fmt.Sprintf("session-%d", i), Handle: "shell/default", MaxInstances: ptr.To[int32](1),
		},
		Status: sandbox.SandboxClaimStatus{Phase: sandbox.PhaseBound, Addresses: map[string]string{"mcp": "10.0.0.1:8080"}, Conditions: ready()},
	}
}

// readySandbox is the Sandbox of the i-th claim.
func readySandbox(i int) *sandbox.Sandbox {
	resources := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("500m"), corev1.ResourceMemory: resource.MustParse("128Mi")}
	return &sandbox.Sandbox{
		ObjectMeta: meta(i, "box"),
		Spec: sandbox.SandboxSpec{
			AgentRuntimeRef: &sandbox.AgentRuntimeReference{Name: "my-agent"}, ClassRef: sandbox.ClassReference{Name: "shell", Kind: sandbox.ClusterSandboxClassKind},
			Class: sandbox.SandboxClassSpec{
				Image: "example.test/shell:1", ImagePullPolicy: corev1.PullIfNotPresent, Ports: []sandbox.ClassPort{{Name: "mcp", Port: 8080}},
				Env: []sandbox.EnvVar{{Name: "HOME", Value: "/cache"}}, Resources: corev1.ResourceRequirements{Requests: resources, Limits: resources},
			},
		},
		Status: sandbox.SandboxStatus{Phase: sandbox.SandboxReady, Addresses: map[string]string{"mcp": "10.0.0.1:8080"}, Conditions: ready()},
	}
}

func TestDecode_GivesWhatIsStored_AndSharesWhatObjectsHaveInCommon(t *testing.T) {
	plain, shared := codecs(t)
	for i := range 2 {
		assert.Equal(t, decoded(t, plain, boundClaim(i)), decoded(t, shared, boundClaim(i)))
		assert.Equal(t, decoded(t, plain, readySandbox(i)), decoded(t, shared, readySandbox(i)))
	}
	other := readySandbox(2)
	other.Spec.Class.Image = "example.test/shell:2"
	assert.Equal(t, decoded(t, plain, other), decoded(t, shared, other))
	bare := &sandbox.SandboxClaim{ObjectMeta: metav1.ObjectMeta{Name: "bare", ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "m"}}}}
	assert.Equal(t, decoded(t, plain, bare), decoded(t, shared, bare))

	claim, box, another := decoded(t, shared, boundClaim(3)), decoded(t, shared, readySandbox(3)), decoded(t, shared, readySandbox(4))
	assert.Same(t, &box.Spec.Class.Ports[0], &another.Spec.Class.Ports[0], "the copies of a class")
	assert.Same(t, &claim.ManagedFields[1].FieldsV1.GetRawBytes()[0], &box.ManagedFields[1].FieldsV1.GetRawBytes()[0], "the owned fields")
}

// What is asserted is far from what is measured, since that differs with Go and Kubernetes: it is what there would be if nothing were
// shared.
func TestMemory_OfObjectsThatAreHeld(t *testing.T) {
	const objects, states = 500, 4 // a watch cache has the last states of an object, too
	plain, shared := codecs(t)
	for kind, object := range map[string]func(i int) runtime.Object{
		"a claim":   func(i int) runtime.Object { return boundClaim(i) },
		"a Sandbox": func(i int) runtime.Object { return readySandbox(i) },
	} {
		decoded(t, shared, object(0)) // what is held once for all is not counted
		measure := func(codec runtime.Codec) float64 {
			before, held := live(), [objects * states]runtime.Object{}
			for i := range held {
				held[i] = decoded(t, codec, object(i/states))
			}
			defer goruntime.KeepAlive(held)
			return float64(live()-before) / (objects * states)
		}
		whole, less := measure(plain), measure(shared)
		t.Logf("%s: whole %.0f bytes, shared %.0f", kind, whole, less)
		assert.Less(t, less, whole*3/4, kind)
	}
}

// live is how many bytes of the heap are in use.
func live() int64 {
	goruntime.GC()
	goruntime.GC() // what the first found to be finished with is freed
	var stats goruntime.MemStats
	goruntime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
