# A session whose agent prints its task. The test replaces NAMESPACE.
apiVersion: sandbox.omnia/v1alpha1
kind: TrustTier
metadata:
  name: NAMESPACE
spec:
  maxSessionTTL: 1h
  scopes: ["tools:*"]
---
apiVersion: sandbox.omnia/v1alpha1
kind: Agent
metadata:
  name: reader
spec:
  image: sandbox.omnia/busybox:dev
  command: [cat, /var/run/omnia/session/task]
  resources:
    limits: {cpu: 250m, memory: 64Mi}
  trustTierRef: {name: NAMESPACE}
  scopes: ["tools:git"]
---
apiVersion: sandbox.omnia/v1alpha1
kind: AgentSession
metadata:
  name: hello
spec:
  agentRef: {name: reader}
  input: {task: Say hello.}
