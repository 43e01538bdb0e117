apiVersion: v1
kind: Secret
metadata: {name: token}
stringData: {token: of-a-test}
---
apiVersion: sandbox.omnia/v1alpha1
kind: Connection
metadata: {name: with-credentials}
spec:
  hosts: [git.example.com]
  credentials:
    - {type: Bearer, secretRef: {name: token, key: token}}
---
apiVersion: sandbox.omnia/v1alpha1
kind: Connection
metadata:
  name: forum
  annotations: {sandbox.omnia/ready-at-rest: "true"}
spec:
  hosts: [forum.example.com]
  browserSession: {signInURL: "https://forum.example.com/login"}
---
apiVersion: omnia.altairalabs.ai/v1alpha1
kind: Workspace
metadata: {name: {{ .Release.Namespace }}}
spec:
  namespace: {name: {{ .Release.Namespace }}}
---
apiVersion: sandbox.omnia/v1alpha1
kind: SandboxProject
metadata: {name: shop}
spec: {path: projects/shop}
---
apiVersion: sandbox.omnia/v1alpha1
kind: SandboxKey
metadata: {name: ci}
spec:
  agentRuntimeRef: {name: my-agent}
  hash: {{ sha256sum "opens nothing" }}
---
apiVersion: sandbox.omnia/v1alpha1
kind: ClusterSandboxClass
metadata: {name: {{ .Release.Namespace }}}
spec:
  image: {{ .Values.image }}
  toolServer: {}
  ports: [{name: mcp, port: 7083}]
  resources:
    limits: {cpu: 250m, memory: 64Mi}
---
apiVersion: sandbox.omnia/v1alpha1
kind: SandboxClaim
metadata: {name: by-hand}
spec:
  agentRuntimeRef: {name: my-agent}
  classRef: {kind: ClusterSandboxClass, name: {{ .Values.class | default .Release.Namespace }}}
  sessionID: by-hand
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: sandbox-sessions}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "omnia-sandboxes:sessions"}
subjects: [{kind: ServiceAccount, namespace: sandbox-system, name: sandbox-apiserver}]
---
apiVersion: sandbox.omnia/v1alpha1
kind: TrustTier
metadata: {name: {{ .Release.Namespace }}}
spec: {}
---
apiVersion: sandbox.omnia/v1alpha1
kind: SovereigntyPolicy
metadata: {name: default}
spec: {mode: Audit}
---
apiVersion: sandbox.omnia/v1alpha1
kind: AgentRevocation
metadata: {name: {{ .Release.Namespace }}}
spec:
  action: Block
  reason: it is retired
  match: {namespace: {{ .Release.Namespace }}, agent: retired}
---
apiVersion: sandbox.omnia/v1alpha1
kind: Agent
metadata: {name: job}
spec:
  image: {{ .Values.image }}
  command: ["true"]
  resources:
    limits: {cpu: 250m, memory: 64Mi}
  trustTierRef: {name: {{ .Release.Namespace }}}
---
apiVersion: sandbox.omnia/v1alpha1
kind: AgentSession
metadata:
  name: once
  annotations: {sandbox.omnia/ready-at-rest: "true"}
spec:
  agentRef: {name: job}
