apiVersion: v1
kind: Namespace
metadata:
  name: sample-usage
---
# The local cluster has no DNS, so the receiver gets a fixed address. Kubernetes assigns the first 256 addresses of the range last.
apiVersion: v1
kind: Service
metadata:
  name: receiver-address
  namespace: sample-usage
spec:
  clusterIP: 10.96.0.80
  selector: {app: receiver}
  ports:
    - port: 8080
