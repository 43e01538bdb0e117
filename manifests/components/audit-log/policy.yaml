apiVersion: v1
kind: ConfigMap
metadata:
  name: sandbox-apiserver-audit
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
data:
  # Every write and every connection to a sandbox, without bodies. system:apiserver is the server itself.
  policy.yaml: |
    apiVersion: audit.k8s.io/v1
    kind: Policy
    omitStages: [RequestReceived]
    rules:
      - level: None
        users: ["system:apiserver"]
      - level: Metadata
        resources: [{group: sandbox.omnia, resources: ["*/proxy", "*/diff"]}]
      - level: Metadata
        verbs: [create, update, patch, delete, deletecollection]
        resources: [{group: sandbox.omnia}]
