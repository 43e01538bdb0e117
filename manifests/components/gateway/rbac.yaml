apiVersion: v1
kind: ServiceAccount
metadata:
  name: sandbox-gateway
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-gateway
    app.kubernetes.io/part-of: omnia-sandboxes
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:gateway
  labels:
    app.kubernetes.io/name: sandbox-gateway
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  # Anybody who reaches the gateway can cause a review. So no FlowSchema ranks these requests above those of other ServiceAccounts.
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  # This only gets a request past the Kubernetes API server. The sandbox server then authorizes the caller whose token the request carries.
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims/acquire, sandboxclaims/touch, sandboxclaims/release, sandboxclaims/search]
    verbs: [create]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims/hosts]
    verbs: [create]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims/snapshot, sandboxsnapshots/search, sandboxsnapshots/remove]
    verbs: [create]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims/propose, projectversions/outcome]
    verbs: [create]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxbuilds/start, sandboxbuilds/progress]
    verbs: [create]
  # The files that a build copies.
  - apiGroups: [sandbox.omnia]
    resources: [sandboxbuilds/proxy]
    verbs: [get, update]
  # The only call in its own name. It finds the pod of a public preview, and of no other sandbox.
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims/preview]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: omnia-sandboxes:gateway
  labels:
    app.kubernetes.io/name: sandbox-gateway
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: omnia-sandboxes:gateway
subjects:
  - kind: ServiceAccount
    name: sandbox-gateway
    namespace: sandbox-system
