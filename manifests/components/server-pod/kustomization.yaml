# What a pod of the server is, whichever workload runs it. For the overlays' use.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: pod.yaml
    target:
      kind: StatefulSet|Deployment
      name: sandbox-apiserver
configurations:
  - images.yaml
