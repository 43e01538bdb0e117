# Optional: lets agent sessions run in every namespace. The server's account can then read every Secret and ConfigMap of the cluster whose name it knows. To
# limit that, leave this out, and bind the ClusterRole omnia-sandboxes:sessions by a RoleBinding in each namespace that has Agents.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
