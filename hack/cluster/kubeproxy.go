package main

import "fmt"

// kubeProxy makes Services reachable, from pods and from the machine itself.
func (c *cluster) kubeProxy() (component, error) {
	err := c.writeConfig("kube-proxy.yaml", map[string]any{
		"Kubeconfig":  c.kubeconfig("kube-proxy"),
		"PodCIDR":     podCIDR,
		"NodeName":    nodeName,
		"HealthPort":  kubeProxyHealthPort,
		"MetricsPort": kubeProxyMetricsPort,
	})
	if err != nil {
		return component{}, err
	}
	return component{
		name:  "kube-proxy",
		args:  []string{"--config=" + c.config("kube-proxy.yaml")},
		ready: c.healthy(fmt.Sprintf("http://127.0.0.1:%d/healthz", kubeProxyHealthPort), "", ""),
	}, nil
}
