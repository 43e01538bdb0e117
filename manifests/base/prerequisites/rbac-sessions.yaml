# The roles of agent sessions. None is bound to anybody here, none is part of edit or admin, and none has the verbs use (a TrustTier) or impersonate (a
# user): give those by name.

# For the server, which writes a session's token and input to Secrets, and reads the Secret and ConfigMap that a session names. The admission policy limits
# the writes. Nothing limits the reads but where this is bound: by a RoleBinding, or everywhere by the component agent-sessions.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:sessions
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, update, delete]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
---
# For whoever runs the Agents of a namespace. It may also read, suspend and delete the sessions of others there.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:session-user
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [agentsessions]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [sandbox.omnia]
    resources: [agentsessions/activity]
    verbs: [create]
  - apiGroups: [sandbox.omnia]
    resources: [agents, sandboxes]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
# For a gateway that sees the calls of agents.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:session-gateway
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [agentsessions/activity, agentsessions/result]
    verbs: [create]
---
# For whoever chooses what the agents of a namespace run. An Agent also takes use on its TrustTier.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:agent-editor
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [agents]
    verbs: [get, list, watch, create, update, patch, delete]
---
# For whoever decides what agents may do, and stops them. It needs a ClusterRoleBinding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:governor
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [trusttiers, sovereigntypolicies, agentrevocations]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [sandbox.omnia]
    resources: [agents, agentsessions]
    verbs: [get, list, watch]
