# What the APIService names, and by which pods reach the server.
apiVersion: v1
kind: Service
metadata:
  name: sandbox-apiserver
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-apiserver
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  selector:
    app.kubernetes.io/name: sandbox-apiserver
  ports:
    - name: https
      port: 443
      targetPort: https
    - {name: pods, port: 8083, targetPort: pods}
    - {name: canary, port: 8084, targetPort: canary}
