# The server, the gateway and the snapshot store on the local cluster: the images are loaded on the node and never
# pulled, and every ServiceAccount may ask.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../embedded
components:
  - ../../components/acquire-for-serviceaccounts
  - ../../components/agent-sessions
  - ../../components/gateway
  - ../../components/snapshot-store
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
  # The hosts of the sample Connections, which the demo plays on this machine.
  - target: {kind: StatefulSet, name: sandbox-apiserver}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --insecure-egress-test-hosts=tracker.example.com=203.0.113.10}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --insecure-egress-test-hosts=forum.example.com=203.0.113.10}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --insecure-egress-test-hosts=git.example.com=203.0.113.10}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --insecure-egress-test-hosts=packages.example.com=203.0.113.10}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --insecure-egress-test-hosts=llm.example.com=203.0.113.10}
  # Previews, for a browser on this machine while kubectl port-forward leads port 8080 to the gateway.
  - target: {kind: StatefulSet, name: sandbox-apiserver}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--preview-domain=http://previews.localhost:8080"}
  - target: {kind: Deployment, name: sandbox-gateway}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--preview-domain=http://previews.localhost:8080"}
