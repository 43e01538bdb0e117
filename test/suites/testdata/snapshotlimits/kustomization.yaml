# The local overlay, with limits on snapshots that a test reaches in seconds.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../manifests/overlays/local
patches:
  - target: {kind: StatefulSet, name: sandbox-apiserver}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --snapshot-max-size=64Mi}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --snapshot-namespace-size=160Mi}
