# Served by the sandbox server: apply when `kubectl get apiservice v1alpha1.sandbox.omnia` says Available.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - shell-small.yaml
  - shell-workspace.yaml
  - shell-online.yaml
  - browser.yaml
