# Optional: the store for the archives of SandboxSnapshots, on a volume. A release's manifests include it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
  - volume.yaml
  - deployment.yaml
  - service.yaml
  - networkpolicy.yaml
