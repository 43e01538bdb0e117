# Roles for people and agents. Whoever may view, edit or administer a namespace sees all objects of this group in it, and with
# view cluster-wide ClusterSandboxClasses. Whoever may edit or administer it may also create, change and delete its pools. The other roles
# are bound to nobody.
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
    resources: [workspacedirectories, projectversions, connections, connections/status, connectionsessions, agents, agentsessions, agentsessions/status]
    verbs: [get, list, watch]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxkeys, sandboxsnapshots, sandboxbuilds, sandboxprojects]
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
# For whoever helps the agents of a namespace: bind it there. It may use and end the sandboxes of all its runtimes. kubectl sandbox run, shell, logs, cp
# and port-forward also need the rights on pods that edit has.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:operator
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims, sandboxes, sandboxpools, sandboxclasses, clustersandboxclasses, connections, agents, agentsessions, sandboxprojects]
    verbs: [get, list, watch]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims]
    verbs: [patch, delete]
  # Its claim then gets a new one.
  - apiGroups: [sandbox.omnia]
    resources: [sandboxes]
    verbs: [delete]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims/acquire, sandboxclaims/touch, sandboxclaims/release, sandboxclaims/sync, sandboxclaims/search]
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
  # Deleting a record removes the session's files, what is kept for an undo or a retry, a person's sign-in, or an archive.
  - apiGroups: [sandbox.omnia]
    resources: [workspacedirectories, projectversions, connectionsessions, sandboxsnapshots, sandboxbuilds]
    verbs: [get, list, watch, delete]
  # It may read proposals and projects, but not approve. If a project requires approval, so does an undo.
  - apiGroups: [sandbox.omnia]
    resources: [projectversions/undo, projectversions/retry, projectversions/review, projectversions/proxy, sandboxprojects/pull]
    verbs: [create]
  # The server gives a diff only to the user who requested the preview.
  - apiGroups: [sandbox.omnia]
    resources: [projectversions/diff]
    verbs: [get]
  # It may revoke keys, but not create them.
  - apiGroups: [sandbox.omnia]
    resources: [sandboxkeys]
    verbs: [get, list, watch, delete]
  # Every verb, because Kubernetes has none for the method OPTIONS.
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims/proxy]
    verbs: ["*"]
  - apiGroups: [omnia.altairalabs.ai]
    resources: [agentruntimes]
    verbs: [get, list, acquire]
  # kubectl sandbox reads which sandboxes a runtime has, and what their pods wait for.
  - apiGroups: [omnia.altairalabs.ai]
    resources: [toolregistries]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
# For people who decide what reaches the projects of a namespace: bind it there, and never to an agent's ServiceAccount.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:approver
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [sandboxprojects, projectversions]
    verbs: [get, list, watch]
  - apiGroups: [sandbox.omnia]
    resources: [projectversions/review, projectversions/approve, projectversions/reject, projectversions/undo]
    verbs: [create]
  - apiGroups: [sandbox.omnia]
    resources: [projectversions/diff]
    verbs: [get]
  # The files travel through proxy, which the server opens only to the user who requested the push or the pull.
  - apiGroups: [sandbox.omnia]
    resources: [sandboxprojects/push, sandboxprojects/pull, projectversions/proxy]
    verbs: [create]
---
# For whoever may set the rules of a namespace's projects. No other role can change them, because that can lift the need for approval.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:project-editor
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [sandboxprojects]
    verbs: [get, list, watch, create, update, patch, delete]
---
# For whoever may choose what the sandboxes of a namespace run and reach. It is no part of edit, because an image is what an agent can do.
# A Connection also takes get on each Secret that it names.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:class-editor
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclasses, connections]
    verbs: [get, list, watch, create, update, patch, delete]
---
# For whoever runs kubectl sandbox init and allow in a namespace. A model's key also takes the right to write Secrets, which edit has.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:setup
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclasses, connections]
    verbs: [get, create, patch]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxpools]
    verbs: [list, create, patch, delete]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxprojects]
    verbs: [get, create]
  # A change must leave them usable.
  - apiGroups: [sandbox.omnia]
    resources: [sandboxsnapshots]
    verbs: [list]
  - apiGroups: [omnia.altairalabs.ai]
    resources: [agentruntimes, toolregistries]
    verbs: [get, list, create, patch]
  - apiGroups: [""]
    resources: [serviceaccounts, persistentvolumeclaims]
    verbs: [get, create]
---
# For whoever may let programs outside the cluster use the sandboxes of a namespace. A key outlives its creator's rights, so no other role
# includes this one. Creating a key also takes the verb acquire on its AgentRuntime, which omnia-sandboxes:operator has.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:key-editor
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [sandboxkeys]
    verbs: [get, list, watch, create, delete]
---
# For people who sign in to the Connections of a namespace: bind it there. It opens no sandbox but their own enrolment, because the server asks whose a claim is.
# A Connection that is not perUser also takes the verb enrol on it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:sign-in
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims/enrol]
    verbs: [create]
  - apiGroups: [sandbox.omnia]
    resources: [sandboxclaims/proxy]
    verbs: [get, create]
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
    resources: [sandboxclaims/acquire, sandboxclaims/touch, sandboxclaims/release, sandboxclaims/sync, sandboxclaims/search]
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
