host:
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: ToolRegistry
  metadata:
    creationTimestamp: "2026-12-26T19:44:19Z"
    generation: 1
    name: tools
    namespace: format-1
    uid: 07d0dcd8-4222-49da-a2d7-8868f23f1f4d
  spec:
    sandboxes:
    - classRef:
        kind: ClusterSandboxClass
        name: format-1
      name: shell
- apiVersion: omnia.altairalabs.ai/v1alpha1
  kind: AgentRuntime
  metadata:
    creationTimestamp: "2026-12-26T19:44:19Z"
    generation: 1
    name: agent
    namespace: format-1
    uid: 24dfaea3-f8d6-47fe-b645-66c85e6f785a
  spec:
    sandbox:
      enabled: true
      idleTimeout: 1h0m0s
    toolRegistryRef:
      name: tools
recordedAt: "2026-12-26T19:44:20.104338672Z"
