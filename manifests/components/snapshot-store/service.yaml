apiVersion: v1
kind: Service
metadata:
  name: sandbox-snapshot-store
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-snapshot-store
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  selector:
    app.kubernetes.io/name: sandbox-snapshot-store
  ports:
    # The server sends its orders to the first port.
    - {name: orders, port: 8080, targetPort: orders}
    - {name: status, port: 8081, targetPort: status}
