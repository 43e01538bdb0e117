# A service outside the cluster. Sandboxes call it without a key, and their egress proxy adds the one from this Secret:
#   kubectl create secret generic tracker --namespace agents-demo --from-literal=token=...
# The ToolRegistry's sandbox online binds it. On the local cluster, `go run ./test/demo tracker` plays the host.
apiVersion: sandbox.omnia/v1alpha1
kind: Connection
metadata:
  name: tracker
  namespace: agents-demo
spec:
  hosts: [tracker.example.com]
  requests:
    - methods: [GET]
      paths: [/v1/*]
  credentials:
    - type: Bearer
      secretRef: {name: tracker, key: token}
