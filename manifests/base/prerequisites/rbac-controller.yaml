# What the controllers need besides rbac-apiserver.yaml, to run sandboxes and to report on ToolRegistries. Every replica watches the
# cluster's addresses, and only the one that holds the Lease uses the rest.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:controller
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  # A sandbox is one Pod, one Service, one EndpointSlice and one NetworkPolicy. All Services are watched, since a class may allow some of
  # them, and all NetworkPolicies, since others than a sandbox's own may select it.
  - apiGroups: [""]
    resources: [pods, services]
    verbs: [get, list, watch, create, patch, delete]
  # In a class with reuse, a lower memory request makes the kubelet replace a pod's container.
  - apiGroups: [""]
    resources: [pods/resize]
    verbs: [patch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch, create, patch, delete]
  # OpenShift requires this of whoever sets the endpoints of a Service.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices/restricted]
    verbs: [create]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, watch, create, patch, delete]
  # An egress proxy also has these two. rbac-egress.yaml lets the server write them.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, list, watch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch]
  # A namespace gets its workspace volume when a sandbox first needs it. The server never changes or deletes one.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, create]
  # Two kinds of workspace pod list in their logs what they have done. It reads no other pod's.
  - apiGroups: [""]
    resources: [pods/log]
    resourceNames: [sandbox-workspace-promote, sandbox-workspace-remove]
    verbs: [get]
  # Whether sandboxes get a user namespace and an image volume depends on the kinds of node. Egress proxies must know
  # the nodes' public addresses, to keep sandboxes away from them.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch]
  # A sandbox that runs as root needs one. Nodes report that support by the handler of a RuntimeClass.
  - apiGroups: [node.k8s.io]
    resources: [runtimeclasses]
    verbs: [get]
  # The condition SandboxesValid says whether a ToolRegistry's sandboxes can work. Nothing else of Omnia's kinds is written.
  - apiGroups: [omnia.altairalabs.ai]
    resources: [toolregistries/status]
    verbs: [patch]
  # Kubernetes' garbage collector removes a pod's reference to its Sandbox while this API cannot be reached. The server restores it once
  # Kubernetes finds the Sandbox again.
  - apiGroups: [sandbox.omnia]
    resources: [sandboxes]
    verbs: [get]
  # Events tell what happened to a claim or a ToolRegistry.
  - apiGroups: ["", events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # A claim whose pod never becomes ready quotes the last warning of the pod or of its volume.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: omnia-sandboxes:controller
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: omnia-sandboxes:controller
subjects:
  - kind: ServiceAccount
    name: sandbox-apiserver
    namespace: sandbox-system
---
# The Lease says which replica runs the controllers.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: omnia-sandboxes:leader-election
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [sandbox-apiserver]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: omnia-sandboxes:leader-election
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: omnia-sandboxes:leader-election
subjects:
  - kind: ServiceAccount
    name: sandbox-apiserver
    namespace: sandbox-system
