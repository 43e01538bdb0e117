# A shell with curl that needs a Connection. The image knows nothing of sandboxes or proxies.
apiVersion: sandbox.omnia/v1alpha1
kind: ClusterSandboxClass
metadata:
  name: shell-online
spec:
  image: sandbox.omnia/curl:dev
  toolServer: {}
  connections:
    - role: tickets
      required: true
  ports:
    - name: mcp
      port: 8080
  resources:
    requests: {cpu: 50m, memory: 32Mi}
    limits: {cpu: 500m, memory: 128Mi}
