package plugin

import (
	"cmp"
	"context"
	"io"
	"os/exec"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	fakediscovery "k8s.io/client-go/discovery/fake"
	"k8s.io/client-go/rest"
	clienttesting "k8s.io/client-go/testing"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/doctortest"
)

// world is the plugin in a namespace with the runtime my-agent, its sandbox shell, and the Bound claim a, whose pod is box-0. A test changes it before
// it runs a command line. test/suites/release runs the plugin against a real cluster.
type world struct {
	enrolments []string // the answers to enrol
	sandboxv1alpha1.SandboxClaimInterface
	sandboxv1alpha1.SandboxV1alpha1Interface
	t        *testing.T
	clock    *clocktesting.FakeClock
	claim    *v1alpha1.SandboxClaim
	runtime  *omniav1alpha1.AgentRuntime
	registry *omniav1alpha1.ToolRegistry
	others   []client.Object
	objects  client.Client // as the last command line has left them
	served   *doctortest.Discovery
	stdin    string
	lasting  bool           // each command line finds what the last one has left
	host     string         // of the API server's proxy
	rest     rest.Interface // nil unless a test needs diffs

	forbidden  bool                    // whatever concerns pods
	answers    map[string]func() error // of list, create, patch, acquire, touch, release and kubectl
	unreadable map[string]error        // by kind
	interrupt  func()
	acquired   v1alpha1.SandboxAcquireSpec   // of the last acquire
	released   []v1alpha1.SandboxReleaseSpec // of all releases
	promoted   v1alpha1.ProjectVersionStatus // the answer of sync, undo and retry
	unready    []v1alpha1.SnapshotInfo       // the first answers of snapshot

	mu  sync.Mutex
	did []string
}

func named(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "agents", Name: name} }

func newWorld(t *testing.T) *world {
	w := &world{t: t, clock: clocktesting.NewFakeClock(time.Now()), answers: map[string]func() error{}, claim: &v1alpha1.SandboxClaim{ObjectMeta: named("a")},
		runtime: &omniav1alpha1.AgentRuntime{ObjectMeta: named("my-agent")}, registry: &omniav1alpha1.ToolRegistry{ObjectMeta: named("tools")}}
	w.claim.UID = "uid"
	w.claim.Spec = v1alpha1.SandboxClaimSpec{AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: "my-agent"}, SessionID: "s", Handle: "shell/first"}
	w.claim.Status = v1alpha1.SandboxClaimStatus{Phase: v1alpha1.PhaseBound, SandboxName: "box", Conditions: []metav1.Condition{
		{Type: v1alpha1.ConditionProvenanceVerified, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWrittenByOperator}}}
	w.runtime.Spec.Sandbox, w.runtime.Spec.ToolRegistryRef = &omniav1alpha1.AgentRuntimeSandbox{Enabled: true}, &omniav1alpha1.ToolRegistryReference{Name: "tools"}
	w.registry.Spec.Sandboxes = []omniav1alpha1.RegistrySandbox{{Name: "shell"}}
	w.others = []client.Object{&v1alpha1.Sandbox{ObjectMeta: named("box"),
		Spec: v1alpha1.SandboxSpec{ClaimRef: &v1alpha1.ClaimReference{UID: "uid"}}, Status: v1alpha1.SandboxStatus{PodName: "box-0"}}}
	w.served = &doctortest.Discovery{}
	w.served.FakeDiscovery = &fakediscovery.FakeDiscovery{Fake: &clienttesting.Fake{Resources: []*metav1.APIResourceList{
		{GroupVersion: omniav1alpha1.SchemeGroupVersion.String(), APIResources: []metav1.APIResource{{Kind: "AgentRuntime"}}},
		{GroupVersion: v1alpha1.SchemeGroupVersion.String(), APIResources: []metav1.APIResource{{Kind: "SandboxClass"}}},
	}}}
	return w
}

// newStore returns the cluster's objects, as the test has prepared them.
func (w *world) newStore() client.Client {
	return fake.NewClientBuilder().WithScheme(cluster.Scheme()).
		WithObjects(append(w.others, w.claim, w.runtime, w.registry)...).
		WithIndex(&corev1.Event{}, "involvedObject.name", func(event client.Object) []string {
			return []string{cmp.Or(event.(*corev1.Event).InvolvedObject.Name, "box-0")}
		}).
		WithIndex(&corev1.Event{}, "involvedObject.kind", func(event client.Object) []string {
			return []string{event.(*corev1.Event).InvolvedObject.Kind}
		}).
		WithIndex(&corev1.Event{}, "involvedObject.uid", func(event client.Object) []string {
			return []string{string(event.(*corev1.Event).InvolvedObject.UID)}
		}).
		WithIndex(&v1alpha1.SandboxClaim{}, "spec.sessionID", func(claim client.Object) []string {
			return []string{claim.(*v1alpha1.SandboxClaim).Spec.SessionID}
		}).
		WithInterceptorFuncs(interceptor.Funcs{
			Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
				if review, ok := o.(*authorizationv1.SelfSubjectAccessReview); ok {
					review.Status.Allowed = !w.forbidden
					return nil
				}
				if review, ok := o.(*authenticationv1.SelfSubjectReview); ok {
					review.Status.UserInfo.Username = "o'neil"
					return nil
				}
				if answer := w.answers["create "+reflect.TypeOf(o).Elem().Name()]; answer != nil {
					return answer()
				}
				if answer := w.answers["create"]; answer != nil {
					return answer()
				}
				return c.Create(ctx, o, opts...)
			},
			Patch: func(ctx context.Context, c client.WithWatch, o client.Object, patch client.Patch, opts ...client.PatchOption) error {
				if answer := w.answers["patch"]; answer != nil {
					return answer()
				}
				return c.Patch(ctx, o, patch, opts...)
			},
			Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
				if w.lasting {
					return c.Delete(ctx, o, opts...)
				}
				return w.call("delete", o.GetName())
			},
			List: func(ctx context.Context, c client.WithWatch, into client.ObjectList, opts ...client.ListOption) error {
				if answer := w.answers["list"]; answer != nil {
					return answer()
				}
				return cmp.Or(w.unreadable[strings.TrimSuffix(reflect.TypeOf(into).Elem().Name(), "List")], c.List(ctx, into, opts...))
			},
			Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
				return cmp.Or(w.unreadable[reflect.TypeOf(into).Elem().Name()], c.Get(ctx, key, into))
			},
		}).Build()
}

// run runs a command line, and gives its exit code and all that it printed.
func (w *world) run(line string) (int, string) {
	if !w.lasting || w.objects == nil {
		w.objects = w.newStore()
	}
	var out strings.Builder
	c := &cluster.Client{
		Namespace: "agents", Config: &rest.Config{Host: w.host}, Clock: w.clock,
		Objects: w.objects, Actions: w, Discovery: w.served,
	}
	f := &cli.Factory{Streams: genericiooptions.IOStreams{Out: &out, ErrOut: &out}}
	f.Streams.In = strings.NewReader(w.stdin)
	f.Execute = func(cmd *exec.Cmd) error {
		if cmd.Stdin != nil {
			_, _ = io.Copy(&out, cmd.Stdin)
		}
		return w.call("kubectl", cmd.Args[1:]...)
	}
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	w.interrupt = cancel
	code := runLine(ctx, f, c, line)
	return code, out.String()
}

// runLine runs a command line against c instead of a kubeconfig's cluster, and returns its exit code.
func runLine(ctx context.Context, f *cli.Factory, c *cluster.Client, line string) int {
	f.Connect = func() (*cluster.Client, error) { return c, nil }
	return execute(ctx, newRootCommand(f, genericclioptions.NewConfigFlags(true)), strings.Fields(line))
}

func (w *world) call(what string, args ...string) error {
	w.mu.Lock()
	w.did = append(w.did, what+" "+strings.Join(args, " "))
	w.mu.Unlock()
	if answer := w.answers[what]; answer != nil {
		return answer()
	}
	return nil
}

func (w *world) calls() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Join(w.did, "; ")
}

func (w *world) timePassesUntil(done func() bool) {
	require.Eventually(w.t, func() bool { w.clock.Step(time.Second); return done() }, time.Minute, time.Millisecond)
}

func (w *world) SandboxClaims(string) sandboxv1alpha1.SandboxClaimInterface { return w }

func (w *world) Acquire(
	_ context.Context, _ string, body *v1alpha1.SandboxAcquire, _ metav1.CreateOptions,
) (*v1alpha1.SandboxAcquire, error) {
	body.Status = v1alpha1.SandboxAcquireStatus{ClaimName: "a", Phase: v1alpha1.PhaseBound}
	w.mu.Lock()
	w.acquired = body.Spec
	w.mu.Unlock()
	args := []string{body.Spec.AgentRuntime, body.Spec.Handle}
	if declared := body.Spec.Declaration; declared != nil {
		args = append(args, declared.Mounts[0].Role+"="+declared.Mounts[0].ID)
	}
	if body.Spec.MustExist {
		args = append(args, "mustExist")
	}
	if body.Spec.Replaces != "" {
		args = append(args, "replaces="+string(body.Spec.Replaces))
	}
	return body, w.call("acquire", args...)
}

func (w *world) Touch(_ context.Context, name string, body *v1alpha1.SandboxTouch, _ metav1.CreateOptions) (*v1alpha1.SandboxTouch, error) {
	return body, w.call("touch", name)
}

func (w *world) Release(ctx context.Context, name string, body *v1alpha1.SandboxRelease, _ metav1.CreateOptions) (*v1alpha1.SandboxRelease, error) {
	require.NoError(w.t, ctx.Err())
	w.released = append(w.released, body.Spec)
	body.Status.Claims = []v1alpha1.ReleasedClaim{{Name: "a", ReleaseAt: &metav1.MicroTime{Time: w.clock.Now().Add(2 * time.Minute)}}}
	return body, w.call("release", body.Spec.AgentRuntime+name)
}
