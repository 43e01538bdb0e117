addressType: IPv4
endpoints:
- addresses:
  - 10.1.0.1
  conditions:
    ready: true
  nodeName: node-1
  targetRef:
    kind: Pod
    name: my-agent-4k2qz7c3mvx5a-0
    namespace: my-agents
    uid: 0b9f6b1e-0000-4000-8000-000000000004
metadata:
  labels:
    app.kubernetes.io/managed-by: sandbox-apiserver
    app.kubernetes.io/name: omnia-sandbox
    endpointslice.kubernetes.io/managed-by: sandbox-apiserver
    kubernetes.io/service-name: my-agent-4k2qz7c3mvx5a
    omnia.altairalabs.ai/sandbox-agent-runtime: my-agent
    sandbox.omnia/uid: 0b9f6b1e-0000-4000-8000-000000000001
  name: my-agent-4k2qz7c3mvx5a-0
  namespace: my-agents
  ownerReferences:
  - apiVersion: v1
    kind: Pod
    name: my-agent-4k2qz7c3mvx5a-0
    uid: 0b9f6b1e-0000-4000-8000-000000000004
ports:
- name: mcp
  port: 8080
  protocol: TCP
