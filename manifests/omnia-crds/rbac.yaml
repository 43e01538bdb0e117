# Whoever may view, edit or administer a namespace can read its AgentRuntimes and ToolRegistries. This role belongs to
# these CRDs, because Omnia decides for itself who reads its own.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:view-runtimes
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [omnia.altairalabs.ai]
    resources: [agentruntimes, toolregistries]
    verbs: [get, list, watch]
