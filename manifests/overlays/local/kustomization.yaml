# The server on the local cluster: the image is loaded on the node and never pulled, and every ServiceAccount may ask.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../embedded
components:
  - ../../components/acquire-for-serviceaccounts
images:
  - name: sandbox-apiserver
    newName: sandbox.omnia/sandbox-apiserver
    newTag: dev
  - name: sandbox-tools
    newName: sandbox.omnia/sandbox-tools
    newTag: dev
