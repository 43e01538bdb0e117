package main

import (
	"context"
	"fmt"
	"os"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// realNodeLabel marks the nodes that run containers.
const realNodeLabel = "sandbox.omnia/node=real"

// kubelet runs the node's pods.
func (n node) kubelet() (component, error) {
	err := n.writeConfig("kubelet.yaml", map[string]any{
		"NodeIP":        n.ip,
		"Port":          kubeletPort,
		"HealthAddress": n.healthAddress(),
		"HealthPort":    kubeletHealthPort,
		"PKI":           n.dir("pki"),
		"Containerd":    n.containerdSocket(),
		"ResolvConf":    n.config("resolv.conf"),
		"Logs":          n.state("pod-logs"),
		"CgroupRoot":    n.cgroup,
		"Certificate":   n.own("kubelet-server"),
		"NameServer":    n.nameServer(),
		"VolumePlugins": n.state("volume-plugins"),
		"ManyIDs":       n.name == secondNodeName,
	})
	if err != nil {
		return component{}, err
	}
	if err := os.WriteFile(n.config("resolv.conf"), nil, 0o644); err != nil {
		return component{}, err
	}
	return component{
		name: n.own("kubelet"),
		args: []string{
			"--config=" + n.config("kubelet.yaml"),
			"--kubeconfig=" + n.kubeconfig(n.own("kubelet")),
			"--root-dir=" + n.kubeletDir(),
			"--cert-dir=" + n.state("kubelet-pki"),
			"--node-ip=" + n.ip,
			"--hostname-override=" + n.name,
			"--node-labels=" + realNodeLabel,
		},
		ready: n.healthy(fmt.Sprintf("http://%s:%d/healthz", n.healthAddress(), kubeletHealthPort), "", ""),
	}, nil
}

// nodeIsReady tells whether a node is there, Ready and open to pods.
func nodeIsReady(ctx context.Context, client kubernetes.Interface, name string) error {
	node, err := client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	if len(node.Spec.Taints) > 0 {
		return fmt.Errorf("node %s still has taint %s", name, node.Spec.Taints[0].Key)
	}
	if !readyCondition(node) {
		return fmt.Errorf("node %s is not Ready", name)
	}
	return nil
}

func readyCondition(node *corev1.Node) bool {
	for _, condition := range node.Status.Conditions {
		if condition.Type == corev1.NodeReady {
			return condition.Status == corev1.ConditionTrue
		}
	}
	return false
}

// kubeProxy makes Services reachable, from pods and from the machine itself.
func (n node) kubeProxy() (component, error) {
	err := n.writeConfig("kube-proxy.yaml", map[string]any{
		"Kubeconfig":    n.kubeconfig("kube-proxy"),
		"PodCIDR":       podCIDR,
		"NodeName":      n.name,
		"HealthAddress": n.healthAddress(),
		"HealthPort":    kubeProxyHealthPort,
		"MetricsPort":   kubeProxyMetricsPort,
	})
	if err != nil {
		return component{}, err
	}
	return component{
		name:  n.own("kube-proxy"),
		args:  []string{"--config=" + n.config("kube-proxy.yaml")},
		ready: n.healthy(fmt.Sprintf("http://%s:%d/healthz", n.healthAddress(), kubeProxyHealthPort), "", ""),
	}, nil
}

// kubeRouter enforces NetworkPolicy.
func (n node) kubeRouter() component {
	return component{
		name: n.own("kube-router"),
		args: []string{
			"--kubeconfig=" + n.kubeconfig("kube-router"),
			"--hostname-override=" + n.name,
			"--service-cluster-ip-range=" + serviceCIDR,
		},
		ready: func(context.Context) error {
			return n.exec("", "iptables", "--wait", "--list-rules", "KUBE-ROUTER-FORWARD")
		},
	}
}
