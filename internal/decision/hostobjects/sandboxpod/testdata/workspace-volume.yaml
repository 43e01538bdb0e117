metadata:
  labels:
    omnia.altairalabs.ai/workspace: team
    omnia.altairalabs.ai/workspace-managed: "true"
  name: workspace-my-agents-content
  namespace: my-agents
spec:
  accessModes:
  - ReadWriteMany
  resources:
    requests:
      storage: 10Gi
status: {}
