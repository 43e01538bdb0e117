# The local overlay without its test hosts, so that egress proxies must ask the cluster's DNS.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../manifests/overlays/embedded
components:
  - ../../../manifests/components/acquire-for-serviceaccounts
  - ../../../manifests/components/agent-sessions
  - ../../../manifests/components/gateway
  - ../../../manifests/components/snapshot-store
images:
  - name: sandbox-apiserver
    newName: sandbox.omnia/sandbox-apiserver
    newTag: dev
  - name: sandbox-tools
    newName: sandbox.omnia/sandbox-tools
    newTag: dev
  - name: sandbox-egress
    newName: sandbox.omnia/sandbox-egress
    newTag: dev
  - name: sandbox-gateway
    newName: sandbox.omnia/sandbox-gateway
    newTag: dev
patches:
  # The outside's address is not a public one. The server and the store stay on the node that the tests neither drain
  # nor cut off.
  - target: {kind: StatefulSet, name: sandbox-apiserver}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --egress-allowed-cidr=203.0.113.10/32}
      - {op: add, path: /spec/template/spec/nodeSelector, value: {kubernetes.io/hostname: real-0}}
  - target: {kind: Deployment, name: sandbox-snapshot-store}
    patch: |
      - {op: add, path: /spec/template/spec/nodeSelector, value: {kubernetes.io/hostname: real-0}}
