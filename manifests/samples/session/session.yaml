# One run of the Agent. To run it again, delete it first, or give it another name.
apiVersion: sandbox.omnia/v1alpha1
kind: AgentSession
metadata:
  name: fix-4790
spec:
  agentRef:
    name: coder
  # Without this line it runs for you. To name somebody else you need impersonate on users.sandbox.omnia.
  user: user@example.com
  scopes: ["tools:git"]
  ttl: 10m
  input:
    task: Fix the failing test of the checkout.
