metadata:
  labels:
    app.kubernetes.io/managed-by: sandbox-apiserver
    app.kubernetes.io/name: omnia-sandbox
    omnia.altairalabs.ai/sandbox-agent-runtime: my-agent
    sandbox.omnia/uid: 0b9f6b1e-0000-4000-8000-000000000001
  name: my-agent-4k2qz7c3mvx5a
  namespace: my-agents
spec:
  egress:
  - ports:
    - port: tls
      protocol: TCP
    to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: artifacts
      podSelector:
        matchLabels:
          app: mirror
  - ports:
    - port: 5672
      protocol: TCP
    - port: 5672
      protocol: UDP
    to:
    - podSelector:
        matchLabels:
          app: queue
  - ports:
    - port: 53
      protocol: TCP
    - port: 53
      protocol: UDP
    to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: kube-system
      podSelector:
        matchLabels:
          k8s-app: kube-dns
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/instance: my-agent
          app.kubernetes.io/managed-by: omnia-operator
          app.kubernetes.io/name: omnia-agent
          omnia.altairalabs.ai/component: agent
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: sandbox-system
      podSelector:
        matchLabels:
          app.kubernetes.io/name: sandbox-apiserver
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: sandbox-system
      podSelector:
        matchLabels:
          app.kubernetes.io/name: sandbox-gateway
    ports:
    - port: 8080
      protocol: TCP
    - port: 9090
      protocol: TCP
  podSelector:
    matchLabels:
      sandbox.omnia/uid: 0b9f6b1e-0000-4000-8000-000000000001
  policyTypes:
  - Ingress
  - Egress
