# shell-small with a directory of the namespace's workspace volume.
apiVersion: sandbox.omnia/v1alpha1
kind: ClusterSandboxClass
metadata:
  name: shell-workspace
spec:
  image: sandbox.omnia/sample-sandbox:dev
  imagePullPolicy: IfNotPresent
  args: [-workdir=/workspace]
  filesystem:
    workspace:
      mountPath: /workspace
  ports:
    - name: mcp
      port: 8080
  readiness:
    port: mcp
    httpGet:
      path: /healthz
  resources:
    requests:
      cpu: 50m
      memory: 32Mi
    limits:
      cpu: 500m
      memory: 128Mi
