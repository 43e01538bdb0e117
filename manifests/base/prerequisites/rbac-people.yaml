# Roles for people and agents. Whoever may view, edit or administer a namespace sees the claims, Sandboxes, pools and classes in it, and with
# view cluster-wide ClusterSandboxClasses. Whoever may edit or administer it may also create, change and delete its pools. No role here may
# create a claim, or delete a claim or a Sandbox.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:view
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims, sandboxclaims/status, sandboxes, sandboxes/status, sandboxpools, sandboxpools/status, sandboxclasses, clustersandboxclasses]
    verbs: [get, list, watch]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxes/scale, sandboxpools/scale]
    verbs: [get]
---
# A pool says how many sandboxes stand ready, as a Deployment's replicas do. What they run is up to the runtime's ToolRegistry and the class.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:edit
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [sandbox.omnia]
    resources: [sandboxpools]
    verbs: [create, update, patch, delete, deletecollection]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxpools/scale]
    verbs: [get, update, patch]
---
# For whoever scrapes /metrics and /metrics/controllers. Bind it to the scraper's ServiceAccount.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:metrics-reader
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - nonResourceURLs: [/metrics, /metrics/controllers]
    verbs: [get]
---
# For agents. Bind it to the ServiceAccounts that may ask; a component binds it to all of them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:acquire
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  # This alone gives nobody a sandbox: the server refuses a caller who is neither the runtime's own ServiceAccount nor
  # allowed the verb acquire on that AgentRuntime. Nothing here reads, lists or writes claims themselves.
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims/acquire, sandboxclaims/touch, sandboxclaims/release]
    verbs: [create]
