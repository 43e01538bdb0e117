package main

import "context"

// kubeRouter enforces NetworkPolicy, and does nothing else of what it could.
func (n node) kubeRouter() component {
	return component{
		name: n.own("kube-router"),
		args: []string{
			"--kubeconfig=" + n.kubeconfig("kube-router"),
			"--hostname-override=" + n.name,
			"--run-firewall=true",
			"--run-router=false",
			"--run-service-proxy=false",
			"--run-loadbalancer=false",
			"--service-cluster-ip-range=" + serviceCIDR,
			"--health-port=0", // It would listen on every address.
		},
		ready: func(context.Context) error {
			return n.exec("", "iptables", "--wait", "--list-rules", "KUBE-ROUTER-FORWARD")
		},
	}
}
