# For OpenShift, whose SCC restricted-v2 allows only the user IDs of a namespace's own range.
# List it after the components gateway and snapshot-store.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
patches:
  - target: {kind: StatefulSet|Deployment, name: sandbox-apiserver|sandbox-gateway|sandbox-snapshot-store}
    patch: |
      - {op: remove, path: /spec/template/spec/securityContext/runAsUser}
      - {op: remove, path: /spec/template/spec/securityContext/runAsGroup}
  - target: {kind: StatefulSet|Deployment, name: sandbox-apiserver|sandbox-snapshot-store}
    patch: |
      - {op: remove, path: /spec/template/spec/securityContext/fsGroup}
  - target: {kind: StatefulSet|Deployment, name: sandbox-apiserver}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --egress-any-user}
