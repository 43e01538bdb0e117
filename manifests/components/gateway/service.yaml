apiVersion: v1
kind: Service
metadata:
  name: sandbox-gateway
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-gateway
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  selector:
    app.kubernetes.io/name: sandbox-gateway
  # An agent stays with the replica that has the MCP sessions with its sandboxes.
  sessionAffinity: ClientIP
  ports:
    - {name: mcp, port: 8080, targetPort: mcp}
    # Metrics need no token. Do not expose this port outside the cluster.
    - {name: status, port: 8081, targetPort: status}
