# How agents are isolated, and what they may hand out. Add a runtimeClassName where the cluster has gVisor or Kata.
apiVersion: sandbox.omnia/v1alpha1
kind: TrustTier
metadata:
  name: sample
spec:
  maxSessionTTL: 1h
  scopes: ["tools:*"]
---
apiVersion: sandbox.omnia/v1alpha1
kind: Agent
metadata:
  name: coder
spec:
  # test/images/session, which `make demo` builds and loads.
  image: sandbox.omnia/sample-session:dev
  args: [agent]
  trustTierRef:
    name: sample
  # The agent reaches these Services and the server's pod endpoint, and nothing else.
  tools:
    - name: git
      url: http://sample-tool:8080
  scopes: ["tools:git", "tools:search"]
  resources:
    requests: {cpu: 10m, memory: 16Mi}
    limits: {cpu: 500m, memory: 64Mi}
