package main

import "fmt"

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
