package validation

import (
	"io"
	"io/fs"
	"runtime/metrics"
	"strings"
	"testing"
	"text/template"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

var codecs = serializer.NewCodecFactory(scheme)

// allocated is how many bytes this process has allocated so far.
func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// isCheap returns a function that fails the test if more memory was allocated meanwhile than a server can spare for one body.
func isCheap(t *testing.T) func() {
	before := allocated()
	return func() { require.Less(t, allocated()-before, uint64(64<<20), "bytes allocated") }
}

// decode decodes the body as the server does; nil if it is not an object of the kind.
func decode[T runtime.Object](body []byte, kind string) (T, bool) {
	gvk := v1alpha1.SchemeGroupVersion.WithKind(kind)
	obj, _, err := codecs.UniversalDecoder(sandbox.SchemeGroupVersion).Decode(body, &gvk, nil)
	if err != nil {
		obj = nil
	}
	typed, ok := obj.(T)
	return typed, ok
}

// requireStorable checks that a valid object can be written and read again, because one that cannot be read fails every list.
func requireStorable(t *testing.T, obj runtime.Object) {
	t.Helper()
	written, err := runtime.Encode(codecs.LegacyCodec(v1alpha1.SchemeGroupVersion), obj)
	require.NoError(t, err)
	_, err = runtime.Decode(codecs.UniversalDecoder(sandbox.SchemeGroupVersion), written)
	require.NoError(t, err, "what is valid is written and not read: %s", written)
}

// ofSpec leaves out errors about metadata that the server sets before it stores an object.
func ofSpec(errs field.ErrorList) []string {
	var out []string
	for _, err := range errs {
		if !strings.HasPrefix(err.Field, "metadata") {
			out = append(out, err.Error())
		}
	}
	return out
}

func FuzzValidateSandboxClaim(f *testing.F) {
	f.Fuzz(func(t *testing.T, body []byte) {
		defer isCheap(t)()
		c, ok := decode[*sandbox.SandboxClaim](body, "SandboxClaim")
		if !ok {
			return
		}
		refused := created(c)
		require.Equal(t, refused.ToAggregate(), created(c).ToAggregate(), "the same object is refused in the same words")
		same := asStored(ValidateSandboxClaimUpdate(c, c.DeepCopy()), c, c.DeepCopy(), "")
		require.Empty(t, ofSpec(same), "an update that changes nothing is refused")
		status := asStored(ValidateSandboxClaimStatusUpdate(c, c.DeepCopy()), c, c.DeepCopy(), "status")
		fresh := asStored(ValidateSandboxClaimStatusUpdate(c, &sandbox.SandboxClaim{}), c, &sandbox.SandboxClaim{ObjectMeta: c.ObjectMeta, Spec: c.Spec}, "status")
		require.Subset(t, ofSpec(fresh), ofSpec(status), "a status that does not change is refused for more than a new one")
		if len(refused) == 0 && len(ofSpec(fresh)) == 0 {
			c.CreationTimestamp, c.DeletionTimestamp = metav1.Time{}, nil // the server sets them
			requireStorable(t, c)
		}
	})
}

func FuzzValidateSandboxClass(f *testing.F) {
	f.Fuzz(func(t *testing.T, body []byte) {
		defer isCheap(t)()
		c, ok := decode[*sandbox.SandboxClass](body, "SandboxClass")
		if !ok {
			return
		}
		cluster := &sandbox.ClusterSandboxClass{ObjectMeta: c.ObjectMeta, Spec: sandbox.ClusterSandboxClassSpec{SandboxClassSpec: c.Spec}}
		namespaced := asStored(ValidateSandboxClass(&c.ObjectMeta, &c.Spec, true), c, nil, "")
		clusterWide := asStored(ValidateSandboxClass(&cluster.ObjectMeta, &c.Spec, false), cluster, nil, "")
		require.Equal(t, ofSpec(namespaced), ofSpec(clusterWide), "the two kinds are one schema")
		old := c.DeepCopy()
		same := asStored(ValidateSandboxClassUpdate(&c.ObjectMeta, &old.ObjectMeta, &c.Spec, &old.Spec), c, old, "")
		require.Empty(t, ofSpec(same), "an update that changes nothing is refused")
		if len(clusterWide) == 0 {
			cluster.CreationTimestamp, cluster.DeletionTimestamp = metav1.Time{}, nil // the server sets them
			requireStorable(t, cluster)
		}
	})
}

func FuzzValidateSandboxAcquire(f *testing.F) {
	f.Fuzz(func(t *testing.T, body []byte) {
		defer isCheap(t)()
		if acquire, ok := decode[*sandbox.SandboxAcquire](body, "SandboxAcquire"); ok {
			require.Equal(t, ValidateSandboxAcquire(acquire).ToAggregate(), ValidateSandboxAcquire(acquire).ToAggregate())
		}
	})
}

func FuzzValidateSandboxRelease(f *testing.F) {
	f.Fuzz(func(t *testing.T, body []byte) {
		defer isCheap(t)()
		if release, ok := decode[*sandbox.SandboxRelease](body, "SandboxRelease"); ok {
			if len(ValidateSandboxRelease(release, true)) == 0 {
				require.NotEmpty(t, ValidateSandboxRelease(release, false), "a body for a session's claims is none for one claim")
			}
		}
	})
}

func FuzzValidateSandboxSync(f *testing.F) {
	f.Add([]byte(`{"spec":{"expect":"9f2c","conflicts":"KeepBoth","exclude":["node_modules","web/dist"],"version":"a-1","waitSeconds":3}}`))
	f.Add([]byte(`{"spec":{"preview":true,"exclude":["../a"]}}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		defer isCheap(t)()
		sync, ok := decode[*sandbox.SandboxSync](body, "SandboxSync")
		if !ok || len(ValidateSandboxSync(sync)) > 0 {
			return
		}
		for _, excluded := range sync.Spec.Exclude {
			require.True(t, fs.ValidPath(excluded), "%q is no path in a project", excluded)
		}
		requireStorable(t, &sandbox.ProjectVersion{Spec: sandbox.ProjectVersionSpec{PromotionOptions: sync.Spec.PromotionOptions}})
	})
}

func FuzzSandboxTouch(f *testing.F) {
	f.Add([]byte(`{"spec":{"uid":"a"}}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		defer isCheap(t)()
		if touch, ok := decode[*sandbox.SandboxTouch](body, "SandboxTouch"); ok {
			requireStorable(t, touch) // the server answers with it
		}
	})
}

// FuzzTemplateFault checks that a valid template uses only the known fields.
func FuzzTemplateFault(f *testing.F) {
	f.Fuzz(func(t *testing.T, text string) {
		if templateFault(text, []string{"Connection", "StateFile"}) != "" {
			return
		}
		parsed, err := template.New("").Option("missingkey=error").Parse(text)
		require.NoError(t, err)
		// It may still fail, if a function gets an argument of the wrong type.
		if err := parsed.Execute(io.Discard, map[string]string{"Connection": "c", "StateFile": "/s"}); err != nil {
			require.NotContains(t, err.Error(), "map has no entry")
			require.NotContains(t, err.Error(), "can't evaluate field")
		}
	})
}
