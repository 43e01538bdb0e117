metadata:
  labels:
    app.kubernetes.io/managed-by: sandbox-apiserver
    app.kubernetes.io/name: omnia-sandbox
    omnia.altairalabs.ai/sandbox-agent-runtime: my-agent
    sandbox.omnia/uid: 0b9f6b1e-0000-4000-8000-000000000001
  name: my-agent-4k2qz7c3mvx5a
  namespace: my-agents
spec:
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
  podSelector:
    matchLabels:
      sandbox.omnia/uid: 0b9f6b1e-0000-4000-8000-000000000001
  policyTypes:
  - Ingress
  - Egress
