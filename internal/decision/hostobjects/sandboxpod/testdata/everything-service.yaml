metadata:
  labels:
    app.kubernetes.io/managed-by: sandbox-apiserver
    app.kubernetes.io/name: omnia-sandbox
    omnia.altairalabs.ai/sandbox-agent-runtime: my-agent
    sandbox.omnia/uid: 0b9f6b1e-0000-4000-8000-000000000001
  name: my-agent-4k2qz7c3mvx5a
  namespace: my-agents
spec:
  ports:
  - name: mcp
    port: 8080
    protocol: TCP
    targetPort: 8080
  - name: view
    port: 9090
    protocol: TCP
    targetPort: 9090
  type: ClusterIP
status:
  loadBalancer: {}
