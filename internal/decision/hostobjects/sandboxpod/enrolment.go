package sandboxpod

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// enrolmentGraceSeconds lets the browser finish storing a session that the person has submitted.
const enrolmentGraceSeconds int64 = 70

// runEnrolment makes a pod that of an enrolment. The init container copies its token to a volume in memory, from which the browser can delete it.
func runEnrolment(pod *corev1.PodSpec, s *v1alpha1.Sandbox) {
	main, grant := &pod.Containers[0], corev1.VolumeMount{Name: v1alpha1.SessionVolume, MountPath: browsersession.GrantDir}
	pod.RestartPolicy, pod.TerminationGracePeriodSeconds = corev1.RestartPolicyNever, ptr.To(enrolmentGraceSeconds)
	pod.Volumes, main.VolumeMounts = append(pod.Volumes, hostobjects.EmptyDir(grant.Name, sessionLimit, corev1.StorageMediumMemory)), append(main.VolumeMounts, grant)
	main.Args = appendLiterals(main.Args, s.Spec.Enrolment.Args)
	if view := s.Spec.Class.View.Port; s.Spec.Class.Readiness == nil || probed(&s.Spec.Class).Port == view { // the view answers no request of the kubelet
		main.ReadinessProbe = hostobjects.EverySecond(corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromString(view)}})
	}
	prepareWithIdentity(pod, s)
	hostobjects.AlsoPrepare(pod, s.Spec.ToolsImage, &grant, "--grant="+grant.MountPath)
	main.TerminationMessagePolicy = corev1.TerminationMessageFallbackToLogsOnError
	pod.InitContainers[0].TerminationMessagePolicy = corev1.TerminationMessageFallbackToLogsOnError
}

// signIn has the init container write a sandbox's browser sessions to its scratch volumes.
func signIn(pod *corev1.PodSpec, s *v1alpha1.Sandbox) {
	main, sessions := &pod.Containers[0], s.FetchedSessions()
	if main.Args = appendLiterals(main.Args, s.Spec.Egress.Args); len(sessions) > 0 {
		prepareWithIdentity(pod, s)
	}
	for _, session := range sessions {
		hostobjects.AlsoPrepare(pod, s.Spec.ToolsImage, nil, hostobjects.Literal("--session="+session.Connection+"="+session.StateFile))
		for _, scratch := range s.Spec.Class.Filesystem.Scratch {
			hostobjects.AlsoPrepare(pod, s.Spec.ToolsImage, &corev1.VolumeMount{Name: scratch.Name, MountPath: scratch.MountPath})
		}
	}
}

// prepareWithIdentity lets the init container call the pod endpoint. No other container gets the token.
func prepareWithIdentity(pod *corev1.PodSpec, s *v1alpha1.Sandbox) {
	pod.Volumes = append(pod.Volumes, hostobjects.IdentityVolume())
	hostobjects.AlsoPrepare(pod, s.Spec.ToolsImage, &hostobjects.IdentityMount, "--server="+keys.PodEndpointURL)
}

func appendLiterals(args, more []string) []string {
	for _, arg := range more {
		args = append(args, hostobjects.Literal(arg))
	}
	return args
}

// BrowserStart is when the container of an enrolment began; nil if it has not.
func BrowserStart(pod *corev1.Pod) *time.Time {
	if running := podstate.MainState(pod).Running; running != nil {
		return &running.StartedAt.Time
	}
	return nil
}

// HeldBack says whether the init container has ended a pod because its network was not ready. Another pod may have more luck.
func HeldBack(pod *corev1.Pod) bool {
	return slices.Contains([]string{task.ReasonEgressNotIsolated, task.ReasonWaitingForEgressProxy}, podstate.Observe(pod).PrepareReason)
}

// EnrolmentExit says how the pod of an enrolment ended, in the words for one that has stored nothing. The pod is nil if
// nothing is known of it.
func EnrolmentExit(pod *corev1.Pod, now time.Time) *v1alpha1.SandboxExit {
	out := lifecycle.Disruption("its pod was deleted before a session was stored: enrol again", now)
	if pod == nil {
		return out
	}
	if why := podstate.EvictedFor(pod); why != "" {
		out.Message = why + ": enrol again"
		return out
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		exit := c.State.Terminated
		if exit == nil || pod.DeletionTimestamp != nil || c.Name != v1alpha1.SandboxContainer && (c.Name != v1alpha1.PrepareContainer || exit.ExitCode == 0) {
			continue
		}
		out.Code, out.Reason = &exit.ExitCode, v1alpha1.ReasonExited
		out.Message = fmt.Sprintf("container %s exited with code %d (%s)", c.Name, exit.ExitCode, exit.Reason)
		switch said := ownWords(c.Name, exit.Message); {
		case said != "":
			out.Message += ": " + said
		case exit.ExitCode != 0:
			out.Message += "; it left no termination message: see the pod's logs"
		}
		break
	}
	return out
}

// secrets finds what looks like a cookie, a bearer value or a token. Its groups are what stays.
var secrets = regexp.MustCompile(`(?i)((?:set-)?cookies?["']?\s*[:=]\s*)[^|]+|(bearer\s+|(?:token|password|secret|session|sid|key|code)\w*["']?\s*[:=]\s*)[^\s|&]+` +
	`|eyJ[\w-]+\.[\w.-]+|net::ERR_[A-Z_]+|[\w+=-]{32,}`)

// ownWords is a container's termination message, if it has written that itself. Otherwise the message is the end of its log, which may have a browser's
// output.
func ownWords(container, message string) string {
	prefix := browsersession.BridgeFailed
	if container == v1alpha1.PrepareContainer {
		var said task.Answer
		_ = json.Unmarshal([]byte(message), &said) // if it was killed, it said nothing
		prefix, message = browsersession.FetchFailed, said.Message
		if said.Reason != "" && !strings.HasPrefix(message, prefix) {
			message = prefix + message
		}
	}
	if !strings.HasPrefix(message, prefix) {
		return ""
	}
	line := strings.Join(strings.FieldsFunc(strings.TrimSpace(message), unicode.IsControl), "|")
	return lifecycle.Clip(secrets.ReplaceAllStringFunc(line, func(found string) string {
		if strings.HasPrefix(found, "net::") { // Chromium's name of an error
			return found
		}
		return secrets.ReplaceAllString(found, "$1$2[redacted]")
	}), 1024)
}
