# The embedded overlay's pod waits for a snapshot before its server starts, and the server serves what was restored. Add
# this component to your kustomization to restore, and take it out again at once: docs/operate/storage.md, "Backup and restore".
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: wait.yaml
  # The server knows a later store than the one that was restored, and would refuse it.
  - target:
      kind: StatefulSet
      name: sandbox-apiserver
    patch: |-
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --accept-new-store}
