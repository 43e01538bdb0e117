# What the sandbox server asks of kube-apiserver, but for its watches and what it renews in its own namespace.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  - level: None
    verbs: [watch]
  - level: None
    namespaces: [sandbox-system]
  - level: Metadata
    users: ["system:serviceaccount:sandbox-system:sandbox-apiserver"]
  # The controller that the benchmark compares it with, so that both pay for the log.
  - level: Metadata
    users: ["system:serviceaccount:agent-sandbox-system:agent-sandbox-controller"]
