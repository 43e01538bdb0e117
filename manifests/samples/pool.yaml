# Two sandboxes of demo-agent stand ready for new conversations. The sandbox server serves this kind: apply it after ./classes.
apiVersion: sandbox.omnia/v1alpha1
kind: SandboxPool
metadata:
  name: shell
  namespace: agents-demo
spec:
  agentRuntimeRef:
    name: demo-agent
  # One of spec.sandboxes of the runtime's ToolRegistry.
  sandbox: shell
  replicas: 2
