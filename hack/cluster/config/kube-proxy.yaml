apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: nftables
clientConnection: {kubeconfig: {{.Kubeconfig}}}
clusterCIDR: {{.PodCIDR}}
hostnameOverride: {{.NodeName}}
healthzBindAddress: {{.HealthAddress}}:{{.HealthPort}}
metricsBindAddress: 127.0.0.1:{{.MetricsPort}}
# The kernel's connection tracking stays as it is: not every machine allows changing it.
conntrack: {maxPerCore: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
