package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	sessionToken = agentapi.SessionDir + "/" + agentapi.TokenFile
	// untilStopped is the end of a script that waits without output or work.
	untilStopped = `trap 'exit 42' TERM; sleep 1d & echo waiting; while :; do wait; done`
)

// sessionWorld is a namespace in which the server may run sessions.
type sessionWorld struct{ *world }

func newSessionWorld(t *testing.T) sessionWorld {
	require.NoError(t, shared.prepared)
	w := sessionWorld{&world{Cluster: shared.cluster, t: t, namespace: shared.cluster.Namespace(t)}}
	w.Create(t, framework.AllowSessions(w.namespace))
	return w
}

// together runs subtests that mostly wait. t.Parallel would run only as many as there are processors.
func together(t *testing.T, tests map[string]func(*testing.T)) {
	var running sync.WaitGroup
	for name, test := range tests {
		running.Go(func() { t.Run(name, test) })
	}
	running.Wait()
}

// restartServer gives the server further flags, until it is restarted again. They are about sessions, so other tests do not notice them.
func (w sessionWorld) restartServer(flags ...string) {
	require.NoError(w.t, errors.Join(shared.server.Stop(), shared.server.Start(w.t.Context(), flags...), w.WaitServed(w.t.Context())))
}

func (w sessionWorld) kubectl(line string) string {
	w.t.Helper()
	out, err := w.Kubectl(w.t.Context(), strings.Fields(line)...)
	require.NoError(w.t, err)
	return strings.TrimSpace(out)
}

// serviceURL waits until a Service answers this machine.
func (w sessionWorld) serviceURL(namespace, name string) string {
	address := "http://" + w.kubectl("get service -o jsonpath={.spec.clusterIP} -n "+namespace+" "+name) + ":8080"
	framework.Eventually(w.t, framework.PodTimeout, name+" answers", func(context.Context) (string, error) { return w.post(address, ""), nil },
		func(said string) bool { return strings.HasPrefix(said, "40") })
	return address
}

func (w sessionWorld) post(address, token string) string {
	request, err := http.NewRequestWithContext(w.t.Context(), http.MethodPost, address, nil)
	require.NoError(w.t, err)
	request.Header.Set("Authorization", "Bearer "+token)
	return framework.Said((&http.Client{Transport: &http.Transport{DialContext: (&net.Dialer{Timeout: 2 * time.Second}).DialContext}}).Do(request))
}

// busybox creates a tier, and the Agent coder, which runs a script in an image that has nothing of ours.
func (w sessionWorld) busybox(tier func(*v1alpha1.TrustTierSpec), script string, changes ...func(*v1alpha1.AgentSpec)) {
	w.CreateUntilEnd(w.t, framework.MakeTier(w.namespace, tier))
	agent := framework.MakeAgent("coder", w.namespace, w.namespace, changes...)
	agent.Spec.Image, agent.Spec.Command, agent.Spec.Args = framework.BusyboxImage, []string{"sh", "-c"}, []string{script}
	if agent.Spec.Filesystem != nil {
		w.CreateWorkspace(w.t, framework.MakeWorkspace(w.namespace))
	}
	w.Create(w.t, agent)
}

func directMode(*v1alpha1.TrustTierSpec) {}

func wrapped(s *v1alpha1.AgentSpec) { s.Bootstrap = v1alpha1.BootstrapWrapper }

// start creates a session whose task is its name.
func (w sessionWorld) start(name string, changes ...func(*v1alpha1.AgentSessionSpec)) {
	session := framework.MakeSession(name, w.namespace, "coder", changes...)
	session.Spec.Input = v1alpha1.SessionInput{Task: name, Env: []v1alpha1.EnvVar{{Name: "BRANCH", Value: "main"}}}
	w.Create(w.t, session)
}

func (w sessionWorld) await(name string, wanted func(*v1alpha1.AgentSession) bool) *v1alpha1.AgentSession {
	w.t.Helper()
	return w.Session(w.t, w.namespace, name, wanted)
}

// running waits until a session's script has come to untilStopped, and gives its pod and its log.
func (w sessionWorld) running(name string) (*corev1.Pod, string) {
	w.t.Helper()
	pod := w.SessionPod(w.t, w.await(name, framework.Running))
	return pod, w.logged(pod, "waiting\n")
}

func (w sessionWorld) logged(pod *corev1.Pod, text string) string {
	w.t.Helper()
	return framework.Eventually(w.t, framework.Shortly, "the agent prints "+text, func(ctx context.Context) (string, error) {
		log, err := w.Kube.CoreV1().Pods(w.namespace).GetLogs(pod.Name, &corev1.PodLogOptions{}).DoRaw(ctx)
		return string(log), err
	}, func(log string) bool { return strings.Contains(log, text) })
}

func (w sessionWorld) shell(pod *corev1.Pod, script string) string {
	w.t.Helper()
	out, err := w.Shell(w.t.Context(), pod, "/", script)
	require.NoError(w.t, err)
	return out
}

// secretsWith names the cluster's Secrets that contain a text.
func (w sessionWorld) secretsWith(text string) (names []string) {
	secrets, err := w.Kube.CoreV1().Secrets("").List(w.t.Context(), metav1.ListOptions{})
	require.NoError(w.t, err)
	for _, secret := range secrets.Items {
		if strings.Contains(fmt.Sprintf("%s", secret.Data), text) {
			names = append(names, secret.Name)
		}
	}
	return names
}
