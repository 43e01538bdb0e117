package setuptest

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

// ServerIP is the address of ServerService.
const ServerIP = "10.96.0.9"

// ServerService is the Service by which pods reach the server.
func ServerService() *corev1.Service {
	return &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "sandbox-system", Name: "sandbox-apiserver"}, Spec: corev1.ServiceSpec{
		ClusterIP: ServerIP, Ports: []corev1.ServicePort{{Port: hostobjects.PodEndpointPort}, {Port: hostobjects.ServerCanaryPort}},
	}}
}

// Connection is a Connection with a credential.
func Connection() *v1alpha1.Connection {
	return &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: "tracker", UID: "uid-of-tracker"}, Spec: v1alpha1.ConnectionSpec{
		ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: []string{"tracker.example.com"}, Port: 443},
		Credentials:      []v1alpha1.Credential{{SecretRef: v1alpha1.SecretKeyReference{Name: "tracker", Key: "token"}}},
	}}
}

// Connect binds that Connection to a Sandbox.
func Connect(s *v1alpha1.Sandbox) {
	s.Spec.Class.Connections = []v1alpha1.ClassConnection{{Role: "tickets"}}
	s.Spec.Egress, _ = connections.Bind(&s.Spec.Class, []v1alpha1.ConnectionBinding{{Role: "tickets", Connection: "tracker"}},
		func(string) *v1alpha1.Connection { return Connection() }, keys.Seal{})
}
