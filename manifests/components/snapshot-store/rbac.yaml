apiVersion: v1
kind: ServiceAccount
metadata:
  name: sandbox-snapshot-store
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-snapshot-store
    app.kubernetes.io/part-of: omnia-sandboxes
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:snapshot-store
  labels:
    app.kubernetes.io/name: sandbox-snapshot-store
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  # The store checks that each order comes from the server.
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: omnia-sandboxes:snapshot-store
  labels:
    app.kubernetes.io/name: sandbox-snapshot-store
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: omnia-sandboxes:snapshot-store
subjects:
  - kind: ServiceAccount
    name: sandbox-snapshot-store
    namespace: sandbox-system
