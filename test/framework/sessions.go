package framework

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// issuerConfigMap has what a tool needs to trust the issuer of session tokens.
const issuerConfigMap = "sandbox-issuer"

func changed[T any](spec T, changes []func(*T)) T {
	for _, change := range changes {
		change(&spec)
	}
	return spec
}

// MakeTier is a TrustTier in direct mode, for the real node. It is cluster-wide: create it by CreateUntilEnd.
func MakeTier(name string, changes ...func(*v1alpha1.TrustTierSpec)) *v1alpha1.TrustTier {
	spec := v1alpha1.TrustTierSpec{NodeSelector: map[string]string{realNodeLabel: realNodeValue}}
	return &v1alpha1.TrustTier{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: changed(spec, changes)}
}

// FakeTier puts a tier's pods on fake nodes.
func FakeTier(spec *v1alpha1.TrustTierSpec) {
	class := MakeClass("").OnFakeNodes()
	spec.NodeSelector, spec.Tolerations = class.spec.NodeSelector, class.spec.Tolerations
}

// ClaimMode has a tier's pods fetch their sessions.
func ClaimMode(spec *v1alpha1.TrustTierSpec) { spec.Mode = v1alpha1.ModeClaim }

// MakeAgent is an Agent with small limits and the scope tools:git. Its image is SandboxImage, which runs until it is stopped.
func MakeAgent(name, namespace, tier string, changes ...func(*v1alpha1.AgentSpec)) *v1alpha1.Agent {
	spec := v1alpha1.AgentSpec{
		Image: SandboxImage, Resources: MakeClass("").spec.Resources, TrustTierRef: v1alpha1.TrustTierReference{Name: tier}, Scopes: []string{"tools:git"},
	}
	return &v1alpha1.Agent{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: namespace}, Spec: changed(spec, changes)}
}

// Bootstraps says that an Agent's image fetches its session itself.
func Bootstraps(spec *v1alpha1.AgentSpec) { spec.Bootstrap = v1alpha1.BootstrapImage }

// AgentWorkspace gives an Agent a directory at WorkspacePath.
func AgentWorkspace(spec *v1alpha1.AgentSpec) {
	spec.Filesystem = MakeClass("").Workspace().spec.Filesystem
}

// MakeSession is an AgentSession of an Agent, for whoever creates it.
func MakeSession(name, namespace, agent string, changes ...func(*v1alpha1.AgentSessionSpec)) *v1alpha1.AgentSession {
	spec := v1alpha1.AgentSessionSpec{AgentRef: v1alpha1.AgentReference{Name: agent}}
	return &v1alpha1.AgentSession{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: namespace}, Spec: changed(spec, changes)}
}

// MakeRevocation is an AgentRevocation of one session. It is cluster-wide: create it by CreateUntilEnd.
func MakeRevocation(namespace, session string, action v1alpha1.RevocationAction) *v1alpha1.AgentRevocation {
	return &v1alpha1.AgentRevocation{
		ObjectMeta: metav1.ObjectMeta{Name: namespace + "-" + session + "-" + strings.ToLower(string(action))},
		Spec:       v1alpha1.AgentRevocationSpec{Action: action, Reason: "a test says so", Match: v1alpha1.RevocationMatch{Namespace: namespace, Session: session}},
	}
}

// MakeAgentPool is a SandboxPool of an Agent. It has the Agent's name.
func MakeAgentPool(namespace, agent string, replicas int32) *v1alpha1.SandboxPool {
	return &v1alpha1.SandboxPool{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: agent},
		Spec:       v1alpha1.SandboxPoolSpec{AgentRef: &v1alpha1.AgentReference{Name: agent}, Replicas: &replicas},
	}
}

// AllowSessions lets the server write the Secrets of a namespace's sessions. It is needed only without the component agent-sessions.
func AllowSessions(namespace string) *rbacv1.RoleBinding {
	binding := Binding(namespace, ServerName, rbacv1.RoleRef{Kind: "ClusterRole", Name: "omnia-sandboxes:sessions"})
	binding.Subjects[0].Namespace = SystemNamespace
	return binding
}

// Running says whether a session is Running.
func Running(s *v1alpha1.AgentSession) bool { return s.Status.Phase == v1alpha1.SessionRunning }

// Ended says whether a session has its outcome.
func Ended(s *v1alpha1.AgentSession) bool { return s.Ended() }

// HasReason says whether a session's Ready condition has this reason.
func HasReason(reason string) func(*v1alpha1.AgentSession) bool {
	return func(s *v1alpha1.AgentSession) bool {
		return v1alpha1.ReadyCondition(s.Status.Conditions).Reason == reason
	}
}

// Session waits, for PodTimeout, until a session is as wanted. The test fails at once if it has ended otherwise.
func (c *Cluster) Session(t testing.TB, namespace, name string, wanted func(*v1alpha1.AgentSession) bool) *v1alpha1.AgentSession {
	t.Helper()
	s := Eventually(t, PodTimeout, "session "+name+" is as wanted", func(ctx context.Context) (*v1alpha1.AgentSession, error) {
		return c.Sandbox.SandboxV1alpha1().AgentSessions(namespace).Get(ctx, name, metav1.GetOptions{})
	}, func(s *v1alpha1.AgentSession) bool {
		return wanted(s) || s.Ended() && s.Status.Outcome.UsageReport != v1alpha1.UsagePending
	})
	if !wanted(s) {
		t.Fatalf("session %s has ended, and is not as wanted:\n%s", name, Show(s.Status))
	}
	return s
}

// SetSuspend sets a session's spec.suspend.
func (c *Cluster) SetSuspend(ctx context.Context, namespace, name string, suspend bool) error {
	return c.Client.Patch(ctx, MakeSession(name, namespace, ""), client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"suspend":%t}}`, suspend)))
}

// SessionPod waits until a session has a pod that is ready and does not end, and gives it.
func (c *Cluster) SessionPod(t testing.TB, s *v1alpha1.AgentSession) *corev1.Pod {
	t.Helper()
	return &Eventually(t, PodTimeout, "session "+s.Name+" has a ready pod", func(ctx context.Context) ([]corev1.Pod, error) {
		pods, err := c.PodsOf(ctx, s.Namespace, s.UID)
		return slices.DeleteFunc(pods, func(pod corev1.Pod) bool { return pod.DeletionTimestamp != nil || !PodReady(&pod) }), err
	}, func(pods []corev1.Pod) bool { return len(pods) == 1 })[0]
}

// NoSessionsLeft waits until a namespace has no session, no Sandbox, and nothing that was created for an Agent.
func (c *Cluster) NoSessionsLeft(t testing.TB, namespace string) {
	t.Helper()
	for _, what := range [][]string{{"agentsessions,sandboxes.sandbox.omnia"}, {"pods,networkpolicies,secrets", "--selector", v1alpha1.LabelAgent}} {
		Eventually(t, GoneTimeout, "nothing of a session is left", func(ctx context.Context) (string, error) {
			return c.Kubectl(ctx, append([]string{"--namespace", namespace, "get", "--output=name"}, what...)...)
		}, func(left string) bool { return left == "" })
	}
}

// Exit ends a ready pod of a fake node, as a kubelet does when its container exits with this code.
func (c *Cluster) Exit(ctx context.Context, pod *corev1.Pod, code int32) error {
	ended := pod.DeepCopy()
	state := &corev1.ContainerStateTerminated{ExitCode: code, Reason: "Completed", StartedAt: pod.CreationTimestamp, FinishedAt: metav1.Now()}
	ended.Status.Phase = corev1.PodSucceeded
	if code != 0 {
		ended.Status.Phase, state.Reason = corev1.PodFailed, "Error"
	}
	ended.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, Reason: "PodCompleted"}}
	container := &ended.Status.ContainerStatuses[0]
	container.Ready, container.Started, container.State = false, new(false), corev1.ContainerState{Terminated: state}
	return c.Client.Status().Patch(ctx, ended, client.MergeFrom(pod))
}

// PodCaller calls the pod endpoint in place of a pod, such as one of a fake node.
type PodCaller struct {
	token  string
	client *http.Client
}

// AsPod gives a caller with a token that is bound to a pod, like the one that a kubelet would give it.
func (c *Cluster) AsPod(ctx context.Context, pod *corev1.Pod) (*PodCaller, error) {
	issued, err := c.Kube.CoreV1().ServiceAccounts(pod.Namespace).CreateToken(ctx, pod.Spec.ServiceAccountName, &authenticationv1.TokenRequest{
		Spec: authenticationv1.TokenRequestSpec{
			Audiences: []string{hostobjects.Audience}, BoundObjectRef: &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		return nil, fmt.Errorf("asking for a token of pod %s: %w", pod.Name, err)
	}
	published, err := c.Kube.CoreV1().ConfigMaps(SystemNamespace).Get(ctx, issuerConfigMap, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("reading the pod endpoint's certificate authority: %w", err)
	}
	trust := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: keys.PodEndpointHost}
	trust.RootCAs.AppendCertsFromPEM([]byte(published.Data[agentapi.CAFile]))
	return &PodCaller{token: issued.Status.Token, client: &http.Client{Transport: &http.Transport{TLSClientConfig: trust}}}, nil
}

// Post is Call with the method POST.
func (p *PodCaller) Post(ctx context.Context, server *Server, path, body string) string {
	return p.Call(ctx, server, http.MethodPost, path, body)
}

// Call calls a path of a server's pod endpoint, and gives the answer as Said does. After 429 and 503 it asks again, as a pod must.
func (p *PodCaller) Call(ctx context.Context, server *Server, method, path, body string) (said string) {
	address := "https://" + net.JoinHostPort(server.set.cluster.Info.NodeIP, strconv.Itoa(server.PodPort)) + path
	err := wait.PollUntilContextTimeout(ctx, pollInterval, PodTimeout, true, func(ctx context.Context) (bool, error) {
		request, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
		if err != nil {
			return false, err
		}
		request.Header.Set("Authorization", "Bearer "+p.token)
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded") // for introspection; the other calls ignore it
		said = Said(p.client.Do(request))
		return !strings.HasPrefix(said, "429 ") && !strings.HasPrefix(said, "503 "), nil
	})
	return cmp.Or(said, fmt.Sprint(err))
}

// Bootstrap asks for the pod's session until it has one, or is refused.
func (p *PodCaller) Bootstrap(ctx context.Context, server *Server) string {
	ctx, cancel := context.WithTimeout(ctx, PodTimeout)
	defer cancel()
	for {
		if said := p.Post(ctx, server, agentapi.BootstrapPath+"?wait=20", ""); said != "204 " {
			return said
		}
	}
}
