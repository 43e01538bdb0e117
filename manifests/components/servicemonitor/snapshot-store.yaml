# Without components/snapshot-store, this selects nothing.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: sandbox-snapshot-store
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: sandbox-snapshot-store
  endpoints:
    - port: status
