# A second runtime, whose sandboxes overlap the project of init, and a mount role that reaches it. The test replaces the
# upper-case words.
apiVersion: sandbox.omnia/v1alpha1
kind: SandboxClass
metadata:
  name: other
spec:
  image: IMAGE
  toolServer: {}
  ports: [{name: mcp, port: 7083}]
  filesystem:
    workspace: {mountPath: /work}
  mounts: [{role: scratch}, {role: shared}]
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {cpu: "1", memory: 256Mi}
---
apiVersion: omnia.altairalabs.ai/v1alpha1
kind: ToolRegistry
metadata:
  name: other
spec:
  sandboxes:
    - {name: inside, classRef: {kind: SandboxClass, name: other}, targetPath: projects/shop/src}
    - {name: around, classRef: {kind: SandboxClass, name: other}, targetPath: projects}
    - {name: plain, classRef: {kind: SandboxClass, name: other}}
---
apiVersion: omnia.altairalabs.ai/v1alpha1
kind: AgentRuntime
metadata:
  name: other
spec:
  toolRegistryRef: {name: other}
  sandbox: {enabled: true, maxConcurrent: 5, releaseGrace: 1s}
---
apiVersion: omnia.altairalabs.ai/v1alpha1
kind: Workspace
metadata:
  name: NAMESPACE
spec:
  namespace: {name: NAMESPACE}
  roleBindings: [{groups: ["system:masters"], role: editor}]
