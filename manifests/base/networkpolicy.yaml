# What may reach the server's pods, and what they may reach. No label selects the Kubernetes API server, and its addresses differ from
# cluster to cluster: narrow the rules with ipBlock where they are known.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: sandbox-apiserver
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: sandbox-apiserver
  policyTypes: [Ingress, Egress]
  ingress:
    # The aggregator, a metrics scraper, the kubelet's probes. No selector matches the first and the last, so every pod can connect. The server
    # limits what one address may send.
    - ports:
        - {port: 8443}
    # Egress proxies, agents and their tools call the first port. The second must stay open to every pod: a sandbox starts once its own NetworkPolicy keeps it
    # from that port.
    - ports:
        - {port: 8083}
        - {port: 8084}
  egress:
    # The Kubernetes API server.
    - ports:
        - {port: 443}
        - {port: 6443}
        - {port: 8443} # minikube
        - {port: 16443} # MicroK8s
    # The cluster's DNS, which may be an address of the node.
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
    # Sandboxes and admission webhooks, at whatever port they serve. Those of the host's network need theirs added.
    - to:
        - namespaceSelector: {}
