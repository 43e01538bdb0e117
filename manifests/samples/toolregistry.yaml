apiVersion: omnia.altairalabs.ai/v1alpha1
kind: ToolRegistry
metadata:
  name: demo-tools
  namespace: agents-demo
spec:
  sandboxes:
    # A handle's first part: an agent asks for shell/main, shell/scratch and so on.
    - name: shell
      classRef:
        kind: ClusterSandboxClass
        name: shell-small
      maxInstances: 2
    - name: notes
      classRef:
        kind: ClusterSandboxClass
        name: shell-workspace
      # Its directory belongs to the conversation, and outlives each sandbox.
      workspace: session
    - name: online
      classRef:
        kind: ClusterSandboxClass
        name: shell-online
      # The Connection for the class's role, unless an AgentRuntime binds another. It stands in connection.yaml.
      connections:
        - {role: tickets, connection: tracker}
    - name: browser
      classRef:
        kind: ClusterSandboxClass
        name: browser
      # It stands in forum.yaml. A person signs in to it first.
      connections:
        - {role: site, connection: forum}
