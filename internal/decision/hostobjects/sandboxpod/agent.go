package sandboxpod

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

const (
	// shutdownDelay is how long after a session's expiry the kubelet ends its pod, if no server has.
	shutdownDelay = time.Minute
)

var sessionLimit = resource.MustParse("1Mi")

// TokenSecretName and InputSecretName name the Secrets of a session in direct mode, by its Sandbox. The admission policy lets the server mount Secrets
// with such names, so they must not end as those of others do.
func TokenSecretName(sandbox string) string { return sandbox + "-omnia-token" }
func InputSecretName(sandbox string) string { return sandbox + "-omnia-input" }

// envKey is the key of a variable in the input Secret, by its place in spec.agent.env.
func envKey(i int) string { return "env-" + strconv.Itoa(i) }

// runAgent makes a pod that of an agent.
func runAgent(pod *corev1.PodSpec, s *v1alpha1.Sandbox) {
	agent, main := s.Spec.Agent, &pod.Containers[0]
	pod.RestartPolicy, pod.SchedulingGates = corev1.RestartPolicyNever, []corev1.PodSchedulingGate{{Name: podstate.RunOnceGate}}
	main.Name, main.Command = v1alpha1.AgentContainer, slices.Clone(agent.Command)
	mount := func(volume corev1.Volume, at string, readOnly bool) {
		pod.Volumes, main.VolumeMounts = append(pod.Volumes, volume), append(main.VolumeMounts, corev1.VolumeMount{Name: volume.Name, MountPath: at, ReadOnly: readOnly})
	}
	mount(hostobjects.IdentityVolume(), agentapi.IdentityDir, true)
	if agent.Wrapped || agent.Attested {
		mount(hostobjects.EmptyDir(v1alpha1.ToolsVolume, hostobjects.ToolsLimit, corev1.StorageMediumDefault), v1alpha1.ToolsPath, true)
		hostobjects.AlsoPrepare(pod, s.Spec.ToolsImage, &hostobjects.ToolsMount, hostobjects.InstallFlag)
	}
	if agent.Wrapped {
		main.Command = append([]string{v1alpha1.ToolsProgram, "run", "--"}, main.Command...)
	}
	secretsAt := agentapi.SessionDir
	if agent.Attested || agent.Delivery == v1alpha1.DeliveryBootstrap {
		secretsAt = agentapi.InputDir
		mount(hostobjects.EmptyDir(v1alpha1.SessionVolume, sessionLimit, corev1.StorageMediumMemory), agentapi.SessionDir, false)
	}
	input := corev1.LocalObjectReference{Name: InputSecretName(s.Name)}
	if agent.Delivery == v1alpha1.DeliverySecrets {
		mount(hostobjects.Projected(v1alpha1.InputVolume, []corev1.VolumeProjection{
			{Secret: &corev1.SecretProjection{LocalObjectReference: corev1.LocalObjectReference{Name: TokenSecretName(s.Name)}}},
			{Secret: &corev1.SecretProjection{LocalObjectReference: input, Items: []corev1.KeyToPath{{Key: agentapi.TaskFile, Path: agentapi.TaskFile}}}},
		}), secretsAt, true)
	}
	main.Env = append(main.Env, corev1.EnvVar{Name: agentapi.APIVariable, Value: keys.PodEndpointURL},
		corev1.EnvVar{Name: agentapi.DeliveryVariable, Value: string(agent.Delivery)})
	for i, name := range agent.Env {
		main.Env = append(main.Env, corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{LocalObjectReference: input, Key: envKey(i)}}})
	}
}

// Introduce gives a pod that calls the server its address, and that of an agent the addresses of its Services too. They cannot be changed later, so there is an obstacle while a
// Service does not exist.
func Introduce(pod *corev1.Pod, s *v1alpha1.Sandbox, server hostobjects.PodEndpoint, services map[types.NamespacedName]*corev1.Service) lifecycle.Obstacle {
	pod.Annotations[hostobjects.AnnotationServerCA] = server.CA
	hosts := map[string][]string{server.IP: {keys.PodEndpointHost}}
	for _, host := range ptr.Deref(s.Spec.Agent, v1alpha1.SandboxAgent{}).ServiceNames {
		key, _ := v1alpha1.ServiceOf(host, s.Namespace)
		if services[key] == nil {
			return lifecycle.ServiceMissing(key.String())
		}
		if ip := services[key].Spec.ClusterIP; net.ParseIP(ip) != nil {
			hosts[ip] = append(hosts[ip], host)
		} else if ip == corev1.ClusterIPNone && !ptr.Deref(s.Spec.Class.Egress, v1alpha1.Egress{}).DNS {
			return lifecycle.ServiceHeadless(key.String())
		}
	}
	for _, ip := range slices.Sorted(maps.Keys(hosts)) {
		pod.Spec.HostAliases = append(pod.Spec.HostAliases, corev1.HostAlias{IP: ip, Hostnames: hosts[ip]})
	}
	return lifecycle.Obstacle{}
}

// SetDeadline has the kubelet end a pod that began at this time soon after its Sandbox's shutdownTime, if there is one.
func SetDeadline(pod *corev1.Pod, s *v1alpha1.Sandbox, began time.Time) {
	if at := s.Spec.ShutdownTime; at != nil {
		pod.Spec.ActiveDeadlineSeconds = ptr.To(max(int64(at.Add(shutdownDelay).Sub(began).Seconds()), 1))
	}
}

// TokenSecret has what changes while a session runs: its description, and its token or its release.
func TokenSecret(s *v1alpha1.AgentSession, namespace types.UID, has agentapi.Bootstrap) *corev1.Secret {
	data := map[string][]byte{agentapi.SessionFile: []byte(hostobjects.AsJSON(has.Session))}
	if has.ID != "" {
		data[agentapi.ReleaseFile] = []byte(hostobjects.AsJSON(has.Release))
	} else {
		data[agentapi.TokenFile] = []byte(has.Token.Token)
	}
	return sessionSecret(s, namespace, TokenSecretName, data)
}

// InputSecret has a session's task and variables.
func InputSecret(s *v1alpha1.AgentSession, namespace types.UID, task string, env map[string]string) *corev1.Secret {
	data := map[string][]byte{agentapi.TaskFile: []byte(task)}
	for i, name := range slices.Sorted(maps.Keys(env)) {
		data[envKey(i)] = []byte(env[name])
	}
	return sessionSecret(s, namespace, InputSecretName, data)
}

func sessionSecret(s *v1alpha1.AgentSession, namespace types.UID, name func(sandbox string) string, data map[string][]byte) *corev1.Secret {
	secret := &corev1.Secret{Type: corev1.SecretTypeOpaque, Data: data, ObjectMeta: metav1.ObjectMeta{
		Namespace: s.Namespace, Name: name(hostobjects.Name(s.AgentName(), s.UID)), Labels: map[string]string{hostobjects.LabelManagedBy: hostobjects.ServerName, v1alpha1.LabelAgent: s.AgentName()},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: v1alpha1.AgentSessionKind, Name: s.Name, UID: s.UID}},
	}}
	hostobjects.OwnByNamespace(secret, namespace)
	return secret
}
