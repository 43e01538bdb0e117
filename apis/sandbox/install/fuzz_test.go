package install

import (
	"bytes"
	"encoding/json"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func FuzzSandboxClaim(f *testing.F)            { fuzzKind(f, "SandboxClaim") }
func FuzzSandboxClaimList(f *testing.F)        { fuzzKind(f, "SandboxClaimList") }
func FuzzSandbox(f *testing.F)                 { fuzzKind(f, "Sandbox") }
func FuzzSandboxList(f *testing.F)             { fuzzKind(f, "SandboxList") }
func FuzzSandboxPool(f *testing.F)             { fuzzKind(f, "SandboxPool") }
func FuzzSandboxPoolList(f *testing.F)         { fuzzKind(f, "SandboxPoolList") }
func FuzzSandboxClass(f *testing.F)            { fuzzKind(f, "SandboxClass") }
func FuzzSandboxClassList(f *testing.F)        { fuzzKind(f, "SandboxClassList") }
func FuzzClusterSandboxClass(f *testing.F)     { fuzzKind(f, "ClusterSandboxClass") }
func FuzzClusterSandboxClassList(f *testing.F) { fuzzKind(f, "ClusterSandboxClassList") }
func FuzzSandboxAcquire(f *testing.F)          { fuzzKind(f, "SandboxAcquire") }
func FuzzSandboxTouch(f *testing.F)            { fuzzKind(f, "SandboxTouch") }
func FuzzSandboxRelease(f *testing.F)          { fuzzKind(f, "SandboxRelease") }

func FuzzSandboxSync(f *testing.F) {
	f.Add([]byte(`{"spec":{"preview":true,"exclude":["a"],"waitSeconds":0},"status":{"version":"v","phase":"Completed","conflicts":1}}`))
	fuzzKind(f, "SandboxSync")
}

func FuzzProjectVersion(f *testing.F) {
	f.Add([]byte(`{"spec":{"project":"p","number":1,"conflicts":"KeepBoth","of":{"name":"v"}},"status":{"changes":[{"path":"a"}]}}`))
	fuzzKind(f, "ProjectVersion")
}

func FuzzSandboxSnapshot(f *testing.F) {
	f.Add([]byte(`{"spec":{"name":"a","settings":{"cpu":"2"},"keep":true},"status":{"phase":"Ready","bytes":1}}`))
	fuzzKind(f, "SandboxSnapshot")
}

func FuzzSandboxBuild(f *testing.F) {
	f.Add([]byte(`{"spec":{"names":["a"],"recipe":{"steps":[{"instruction":"RUN","args":["id"]}]}},"status":{"log":{"lines":["a"]}}}`))
	fuzzKind(f, "SandboxBuild")
}

func FuzzWorkspaceDirectory(f *testing.F) {
	f.Add([]byte(`{"spec":{"mount":{"role":"session"}},"status":{"previous":{"mount":{"role":"scratch"}},"missing":{"count":1}}}`))
	fuzzKind(f, "WorkspaceDirectory")
}

func FuzzConnection(f *testing.F) {
	f.Add([]byte(`{"spec":{"hosts":["a.io"],"requests":[{"paths":["/"]}],"credentials":[{"type":"Basic","secretRef":{"name":"a"}}]}}`))
	fuzzKind(f, "Connection")
}

func FuzzAgentSession(f *testing.F) {
	f.Add([]byte(`{"spec":{"scopes":[],"ttl":"1h","input":{"configMapRef":{"name":"a"}}}}`))
	fuzzKind(f, "AgentSession")
}

func FuzzAgent(f *testing.F) {
	f.Add([]byte(`{"spec":{"image":"a","idleTimeout":"0s","tools":[{"name":"a"}]}}`))
	fuzzKind(f, "Agent")
}

// fuzzKind decodes arbitrary JSON or YAML as the server does, and checks that nothing is lost when the object is converted and encoded.
func fuzzKind(f *testing.F, kind string) {
	w := newWire(kind)
	f.Fuzz(func(t *testing.T, body []byte) {
		strict, strictErr := w.decode(w.strict, body)
		lenient, err := w.decode(w.lenient, body)
		if err != nil {
			require.Error(t, strictErr, "what is not decoded leniently is not decoded strictly")
			return
		}
		if strictErr == nil {
			require.True(t, apiequality.Semantic.DeepEqual(strict, lenient), "strictness changes what is decoded")
		}
		if !w.holds(lenient) {
			return // the body named another kind
		}
		w.requireDefaulted(t, lenient)
		w.requireUnlosing(t, lenient)
	})
}

// wire decodes one kind, both strictly and with unknown fields ignored.
type wire struct {
	scheme          *runtime.Scheme
	kind            string
	strict, lenient serializer.CodecFactory
}

func newWire(kind string) wire {
	scheme := runtime.NewScheme()
	Install(scheme)
	return wire{scheme: scheme, kind: kind, strict: serializer.NewCodecFactory(scheme, serializer.EnableStrict), lenient: serializer.NewCodecFactory(scheme)}
}

func (w wire) decode(codecs serializer.CodecFactory, body []byte) (runtime.Object, error) {
	gvk := v1alpha1.SchemeGroupVersion.WithKind(w.kind)
	obj, _, err := codecs.UniversalDecoder(sandbox.SchemeGroupVersion).Decode(body, &gvk, nil)
	return obj, err
}

// holds says whether the object is of the wire's kind.
func (w wire) holds(obj runtime.Object) bool {
	kinds, _, err := w.scheme.ObjectKinds(obj)
	return err == nil && kinds[0].Kind == w.kind
}

// requireDefaulted checks that a decoded object has its defaults, so that defaulting it again changes nothing.
func (w wire) requireDefaulted(t *testing.T, hub runtime.Object) {
	t.Helper()
	versioned, err := w.scheme.ConvertToVersion(hub, v1alpha1.SchemeGroupVersion)
	require.NoError(t, err)
	again := versioned.DeepCopyObject()
	w.scheme.Default(again)
	require.True(t, apiequality.Semantic.DeepEqual(versioned, again), "defaulting twice differs from defaulting once")
	back, err := w.scheme.ConvertToVersion(versioned, sandbox.SchemeGroupVersion)
	require.NoError(t, err)
	back.GetObjectKind().SetGroupVersionKind(hub.GetObjectKind().GroupVersionKind())
	require.True(t, apiequality.Semantic.DeepEqual(hub, back), "the conversion to the version and back loses something")
}

// requireUnlosing checks that an encoded object is decoded as it was, by the strict decoder, and encoded in the same way again.
func (w wire) requireUnlosing(t *testing.T, hub runtime.Object) {
	t.Helper()
	codec := w.strict.LegacyCodec(v1alpha1.SchemeGroupVersion)
	written, err := runtime.Encode(codec, hub)
	require.NoError(t, err)
	if unreadableTime.Match(written) {
		return // validation refuses it
	}
	read, err := w.decode(w.strict, written)
	require.NoError(t, err, "what is written is not read: %s", written)
	require.True(t, onTheWire.DeepEqual(hub, read), "writing and reading loses something: %s", written)
	rewritten, err := runtime.Encode(codec, read)
	require.NoError(t, err)
	require.Equal(t, string(written), string(rewritten))
}

// unreadableTime is a time whose year in UTC does not have four digits: apimachinery encodes it, but cannot decode it.
var unreadableTime = regexp.MustCompile(`"(-\d+|\d{5,})-\d\d-\d\dT`)

// onTheWire is equality without what JSON loses: the finer digits of a time, and the white space of managed fields.
var onTheWire = func() interface{ DeepEqual(a, b any) bool } {
	equal := apiequality.Semantic.Copy()
	if err := equal.AddFuncs(
		func(a, b metav1.Time) bool { return a.Truncate(time.Second).Equal(b.Time) },
		func(a, b metav1.FieldsV1) bool { return compact(a) == compact(b) },
	); err != nil {
		panic(err)
	}
	return equal
}()

func compact(fields metav1.FieldsV1) string {
	var out bytes.Buffer
	if err := json.Compact(&out, fields.GetRawBytes()); err != nil {
		return err.Error()
	}
	return out.String()
}
