# The cert-manager component on a cluster that has no cert-manager: its objects are left out, and the test makes the
# Secret and the caBundle that they would have led to.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../../manifests/overlays/local
components:
  - ../../../../../manifests/components/cert-manager
patches:
  - path: without-cert-manager.yaml
