# Omnia's own kinds, with only the fields that the sandbox server reads, for a cluster WITHOUT Omnia. Never apply them
# to a cluster that has Omnia: they would take the place of its CRDs. `make generate` writes the CRDs from apis/omnia.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - omnia.altairalabs.ai_agentruntimes.yaml
  - omnia.altairalabs.ai_toolregistries.yaml
  - omnia.altairalabs.ai_workspaces.yaml
  - rbac.yaml
