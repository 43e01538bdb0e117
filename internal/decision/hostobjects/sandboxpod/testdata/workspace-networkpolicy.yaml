metadata:
  labels:
    app.kubernetes.io/managed-by: sandbox-apiserver
    app.kubernetes.io/name: sandbox-workspace
    sandbox.omnia/uid: sandbox-workspace
  name: sandbox-workspace
  namespace: my-agents
  ownerReferences:
  - apiVersion: v1
    controller: true
    kind: PersistentVolumeClaim
    name: workspace-my-agents-content
    uid: 0b9f6b1e-0000-4000-8000-000000000005
spec:
  ingress:
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: sandbox-system
      podSelector:
        matchLabels:
          app.kubernetes.io/name: sandbox-apiserver
    ports:
    - port: 7084
      protocol: TCP
  podSelector:
    matchLabels:
      sandbox.omnia/uid: sandbox-workspace
  policyTypes:
  - Ingress
  - Egress
