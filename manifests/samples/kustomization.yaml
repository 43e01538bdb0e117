# An agent runtime that may have sandboxes, as Omnia would have made it. Its classes stand in ./classes, because the
# sandbox server serves that kind and must be up first.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - workspace.yaml
  - serviceaccounts.yaml
  - agentruntime.yaml
  - toolregistry.yaml
