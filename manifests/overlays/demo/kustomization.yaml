# What `make demo` installs: the local overlay, with a server that reports usage to the receiver of manifests/samples/session.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../local
  - receiver-address.yaml
patches:
  - target: {kind: StatefulSet, name: sandbox-apiserver}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--usage-report-url=http://10.96.0.80:8080"}
