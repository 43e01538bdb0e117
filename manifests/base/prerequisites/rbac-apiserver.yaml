# What each replica needs to serve an aggregated API, whether it runs the controllers or not.

# TokenReview and SubjectAccessReview: callers are authenticated and authorized by the host cluster.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: omnia-sandboxes:auth-delegator
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
  - kind: ServiceAccount
    name: sandbox-apiserver
    namespace: sandbox-system
---
# The aggregator's request-header CA and names, to believe the users that it forwards, and to follow their rotation.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: omnia-sandboxes:authentication-reader
  namespace: kube-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: extension-apiserver-authentication-reader
subjects:
  - kind: ServiceAccount
    name: sandbox-apiserver
    namespace: sandbox-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:apiserver
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  # NamespaceLifecycle refuses writes to namespaces that do not exist or are being deleted; and a Namespace is an owner of each
  # sandbox's pod in it.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get, list, watch]
  # An acquire checks the labels of a class's data volumes.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch]
  # A preview link or an open connection of a ServiceAccount ends when that is deleted.
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [get]
  # The cluster's own admission webhooks and policies hold for this group too. Without all six, every write is
  # refused with "not yet ready to handle request" and readyz stays red.
  - apiGroups: [admissionregistration.k8s.io]
    resources:
      - mutatingwebhookconfigurations
      - validatingwebhookconfigurations
      - mutatingadmissionpolicies
      - mutatingadmissionpolicybindings
      - validatingadmissionpolicies
      - validatingadmissionpolicybindings
    verbs: [get, list, watch]
  # Gatekeeper generates policies that match every resource, and whose parameters are its constraints.
  - apiGroups: [constraints.gatekeeper.sh]
    resources: ["*"]
    verbs: [get, list, watch]
  # Omnia's kinds say who may acquire sandboxes for an AgentRuntime, how many it may have, and which class a handle means.
  - apiGroups: [omnia.altairalabs.ai]
    resources: [agentruntimes, toolregistries, workspaces]
    verbs: [get, list, watch]
  # Priority and Fairness in this server follows the cluster's own configuration.
  - apiGroups: [flowcontrol.apiserver.k8s.io]
    resources: [flowschemas, prioritylevelconfigurations]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: omnia-sandboxes:apiserver
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: omnia-sandboxes:apiserver
subjects:
  - kind: ServiceAccount
    name: sandbox-apiserver
    namespace: sandbox-system
