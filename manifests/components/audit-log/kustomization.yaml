# Has the server write its own audit log to standard output. Unlike kube-apiserver's, it names the callers of the gateway.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - policy.yaml
patches:
  - target:
      kind: StatefulSet|Deployment
      name: sandbox-apiserver
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --audit-policy-file=/audit/policy.yaml}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --audit-log-path=-}
      - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: audit, mountPath: /audit, readOnly: true}}
      - {op: add, path: /spec/template/spec/volumes/-, value: {name: audit, configMap: {name: sandbox-apiserver-audit}}}
