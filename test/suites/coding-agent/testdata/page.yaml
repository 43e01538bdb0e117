# What the test of kubectl sandbox ui adds to the objects of init. The test replaces the upper-case words.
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
  image: IMAGE
  toolServer: {}
  ports: [{name: mcp, port: 7083}]
  filesystem:
    workspace: {mountPath: /workspace}
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {cpu: "1", memory: 256Mi}
---
apiVersion: sandbox.omnia/v1alpha1
kind: SandboxClass
metadata:
  name: gpu
spec:
  image: IMAGE
  toolServer: {}
  ports: [{name: mcp, port: 7083}]
  nodeSelector: {example.com/gpu: "true"}
  resources:
    limits: {cpu: "1", memory: 256Mi}
---
apiVersion: omnia.altairalabs.ai/v1alpha1
kind: ToolRegistry
metadata:
  name: shop
spec:
  sandboxes:
    - {name: coder, classRef: {kind: SandboxClass, name: coder}, targetPath: projects/shop}
    - {name: gpu, classRef: {kind: SandboxClass, name: gpu}}
    - {name: late, classRef: {kind: SandboxClass, name: late-shell}}
---
apiVersion: omnia.altairalabs.ai/v1alpha1
kind: AgentRuntime
metadata:
  name: shop
spec:
  toolRegistryRef: {name: shop}
  sandbox: {enabled: true, maxConcurrent: 5, idleTimeout: 1h}
---
apiVersion: sandbox.omnia/v1alpha1
kind: TrustTier
metadata:
  name: NAMESPACE
spec: {maxSessionTTL: 1h}
---
apiVersion: sandbox.omnia/v1alpha1
kind: Agent
metadata:
  name: writer
spec:
  image: IMAGE
  command: [sh, -c, "echo '<img src=x onerror=alert(1)>'; trap exit TERM; sleep 3600 & wait"]
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {cpu: 250m, memory: 64Mi}
  trustTierRef: {name: NAMESPACE}
---
apiVersion: sandbox.omnia/v1alpha1
kind: AgentSession
metadata:
  name: release-notes
spec:
  agentRef: {name: writer}
  suspend: true
  input: {task: Write the release notes.}
