# The ha overlay as a user of it would write one: with an image, and with the right of every ServiceAccount to ask.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../manifests/overlays/ha
components:
  - ../../../../manifests/components/acquire-for-serviceaccounts
images:
  - name: sandbox-apiserver
    newName: sandbox.omnia/sandbox-apiserver
    newTag: dev
  - name: sandbox-tools
    newName: sandbox.omnia/sandbox-tools
    newTag: dev
