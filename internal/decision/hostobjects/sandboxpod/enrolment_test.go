package sandboxpod

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
)

func TestGolden_BrowserSessions(t *testing.T) {
	for name, change := range map[string]func(*v1alpha1.SandboxSpec){
		"enrolment": func(s *v1alpha1.SandboxSpec) {
			s.AgentRuntimeRef, s.Enrolment = nil, &v1alpha1.SandboxEnrolment{Args: []string{"-start-url=https://forum.example.com/$(HOME)"}}
			s.Class.Ports, s.Class.View = append(s.Class.Ports, v1alpha1.ClassPort{Name: "view", Port: 8081}), &v1alpha1.View{Port: "view"}
		},
		"signed-in": func(s *v1alpha1.SandboxSpec) {
			s.Class.Filesystem = &v1alpha1.Filesystem{Scratch: []v1alpha1.ScratchVolume{{Name: "session", MountPath: "/session", SizeLimit: resource.MustParse("1Mi")}}}
			s.Egress.Sessions, s.Egress.Args = []v1alpha1.BoundSession{{Connection: "forum", StateFile: "/session/state.json"}}, []string{"-state-file=/session/state.json"}
		},
	} {
		s := connected()
		s.Spec.ClaimRef = &v1alpha1.ClaimReference{Name: "enrol-a"}
		change(&s.Spec)
		pod := newPod(s)
		Connect(pod, s, Network{ProxyIP: "10.96.0.7"})
		Introduce(pod, s, hostobjects.PodEndpoint{IP: "10.96.0.9", CA: "PEM"}, nil)
		assertRestricted(t, &pod.Spec)
		assert.NotContains(t, pod.Spec.Containers[0].VolumeMounts, hostobjects.IdentityMount)
		assertGolden(t, name, []any{pod, policies.NetworkPolicy(s, "sandbox-system", nil)})
	}
}

func TestEnrolmentExit_QuotesOnlyAContainersOwnWords_WithoutSecrets(t *testing.T) {
	const said, silent = ": browser-bridge failed: ", "; it left no termination message: see the pod's logs"
	for message, want := range map[string]string{
		"browser-bridge failed: opening the start URL failed after 12 attempt(s): net::ERR_TUNNEL_CONNECTION_FAILED\n": said + "opening the start URL failed after 12 attempt(s): net::ERR_TUNNEL_CONNECTION_FAILED",
		"browser-bridge failed: a\r\nSet-Cookie: a=b; c=d\nb":                                                          said + "a|Set-Cookie: [redacted]|b",
		"browser-bridge failed: Bearer abc, /cb?code=xyz&to=1 eyJhbGc.eyJzdWI.c2ln":                                    said + "Bearer [redacted] /cb?code=[redacted]&to=1 [redacted]",
		"browser-bridge failed: " + strings.Repeat("f3", 16):                                                           said + "[redacted]",
		"browser-bridge failed: " + strings.Repeat("ab ", 999):                                                         said + strings.Repeat("ab ", 999)[:998] + "…",
		"panic: the end of a log\nbrowser-bridge failed: x":                                                            silent,
		"session-fetch failed: of the other container":                                                                 silent,
		"": silent,
	} {
		pod := &corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
			Name: "sandbox", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 2, Reason: "Error", Message: message}},
		}}}}
		assert.Equal(t, "container sandbox exited with code 2 (Error)"+want, EnrolmentExit(pod, time.Time{}).Message)
	}
}
