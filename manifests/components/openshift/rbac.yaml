# Sandboxes and workspace pods keep their fixed user, who owns the files on workspace volumes. OpenShift admits a pod under the SCCs that its
# creator may use, so no tenant's ServiceAccount needs this right.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: omnia-sandboxes:openshift
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
rules:
  - apiGroups: [security.openshift.io]
    resources: [securitycontextconstraints]
    resourceNames: [nonroot-v2]
    verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: omnia-sandboxes:openshift
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: omnia-sandboxes:openshift
subjects:
  - kind: ServiceAccount
    name: sandbox-apiserver
    namespace: sandbox-system
