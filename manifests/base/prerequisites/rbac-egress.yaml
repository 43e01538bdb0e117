# Lets the server run the egress proxies of Connections. A proxy mounts Secrets, so whoever had the server's token could read the Secrets of every
# namespace in which this role is bound. To limit that, replace the ClusterRoleBinding by a RoleBinding in each namespace that has Connections.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:egress
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [create, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: omnia-sandboxes:egress
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: omnia-sandboxes:egress
subjects:
  - kind: ServiceAccount
    name: sandbox-apiserver
    namespace: sandbox-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: omnia-sandboxes:egress
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  # RBAC cannot limit a create to a name. For Secrets, the admission policy does.
  - apiGroups: [""]
    resources: [secrets, configmaps]
    verbs: [create]
  # The server's own keys, from which the proxies' certificate authorities are derived, and which sign session tokens.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [sandbox-keys]
    verbs: [get, update]
  # What the server's probes have found, and how to reach the issuer of session tokens.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [sandbox-network, sandbox-issuer]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: omnia-sandboxes:egress
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: omnia-sandboxes:egress
subjects:
  - kind: ServiceAccount
    name: sandbox-apiserver
    namespace: sandbox-system
---
# kubectl sandbox version and doctor show those findings to everybody, and anybody may check a session token.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: omnia-sandboxes:network-reader
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [sandbox-network, sandbox-issuer]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: omnia-sandboxes:network-reader
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: omnia-sandboxes:network-reader
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:authenticated
