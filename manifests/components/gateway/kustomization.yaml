# Optional: the gateway, which gives MCP clients and the Python and TypeScript packages a sandbox at one URL. A release's manifests include it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
  - deployment.yaml
  - service.yaml
  - poddisruptionbudget.yaml
  - networkpolicy.yaml
