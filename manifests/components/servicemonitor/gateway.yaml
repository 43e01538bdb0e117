# Without components/gateway, this selects nothing.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: sandbox-gateway
  namespace: sandbox-system
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: sandbox-gateway
  endpoints:
    - port: status
