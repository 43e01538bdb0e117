# The local overlay as its user restores it: with the component, and the image once more for the container that it adds.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../../manifests/overlays/local
components:
  - ../../../../../manifests/components/restore
images:
  - name: sandbox-apiserver
    newName: sandbox.omnia/sandbox-apiserver
    newTag: dev
