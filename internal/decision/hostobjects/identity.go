package hostobjects

import (
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const (
	// PodEndpointPort and ServerCanaryPort are ports of the server's Service.
	PodEndpointPort, ServerCanaryPort = 8083, 8084
	// Audience is that of the tokens which the pod endpoint takes, and the Kubernetes API does not.
	Audience = "omnia-sandboxes"

	AnnotationServerCA = "sandbox.omnia/server-ca"
)

var IdentityMount = corev1.VolumeMount{Name: v1alpha1.IdentityVolume, MountPath: agentapi.IdentityDir, ReadOnly: true}

// PodEndpoint says how pods reach the server.
type PodEndpoint struct {
	// IP is the address of the server's Service, and TargetPort the port to which that leads PodEndpointPort.
	IP         string
	TargetPort int32
	// CA has the endpoint's certificate authorities as PEM.
	CA string
}

// Rule allows the port at any address, because no selector matches a server with hostNetwork.
func (e PodEndpoint) Rule() networkingv1.NetworkPolicyEgressRule {
	return networkingv1.NetworkPolicyEgressRule{Ports: TCPPorts(e.TargetPort)}
}

// IdentityVolume has the files by which a pod and the pod endpoint know each other. The pod needs the annotation annotationServerCA.
func IdentityVolume() corev1.Volume {
	return Projected(IdentityMount.Name, []corev1.VolumeProjection{
		{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Audience: Audience, ExpirationSeconds: ptr.To[int64](3600), Path: rules.TokenFile}},
		{DownwardAPI: &corev1.DownwardAPIProjection{Items: []corev1.DownwardAPIVolumeFile{{
			Path: rules.CAFile, FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.annotations['" + AnnotationServerCA + "']"},
		}}}},
	})
}

func Projected(name string, sources []corev1.VolumeProjection) corev1.Volume {
	return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: sources}}}
}
