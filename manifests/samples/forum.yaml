# A site that has no key to give away. A person signs in once, and sandboxes are signed in:
#   kubectl sandbox enrol forum --namespace agents-demo
# The ToolRegistry's sandbox browser binds it. On the local cluster, `go run ./test/demo forum` plays the site.
apiVersion: sandbox.omnia/v1alpha1
kind: Connection
metadata:
  name: forum
  namespace: agents-demo
spec:
  hosts: [forum.example.com]
  browserSession:
    signInURL: https://forum.example.com/login
    signedOutURLs: [https://forum.example.com/login]
