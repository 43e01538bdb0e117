# A runtime whose sandboxes work on a copy of the project projects/shop. The test replaces NAMESPACE.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: workspace-NAMESPACE-content
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Gi}
---
apiVersion: sandbox.omnia/v1alpha1
kind: SandboxClass
metadata:
  name: coder
spec:
  image: sandbox.omnia/busybox:dev
  toolServer: {}
  ports:
    - {name: mcp, port: 7083}
  filesystem:
    workspace: {mountPath: /workspace}
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {cpu: "1", memory: 256Mi}
---
apiVersion: omnia.altairalabs.ai/v1alpha1
kind: ToolRegistry
metadata:
  name: my-agent
spec:
  sandboxes:
    - name: shop
      classRef: {kind: SandboxClass, name: coder}
      targetPath: projects/shop
---
apiVersion: omnia.altairalabs.ai/v1alpha1
kind: AgentRuntime
metadata:
  name: my-agent
spec:
  toolRegistryRef: {name: my-agent}
  sandbox: {enabled: true}
