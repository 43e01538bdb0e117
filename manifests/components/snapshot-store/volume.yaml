apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: sandbox-snapshot-store
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-snapshot-store
    app.kubernetes.io/part-of: omnia-sandboxes
  annotations:
    # The archives outlive an upgrade that turns the store off or moves it to S3. They go with the namespace.
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 20Gi
