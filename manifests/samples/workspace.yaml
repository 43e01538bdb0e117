# The server creates the volume of a Workspace with storage when a sandbox of its namespace first needs it.
apiVersion: omnia.altairalabs.ai/v1alpha1
kind: Workspace
metadata:
  name: demo
spec:
  namespace:
    name: agents-demo
  storage:
    size: 1Gi
    # Every StorageClass offers this. With ReadWriteMany, which is the default, sandboxes can run on several nodes.
    accessModes: [ReadWriteOnce]
