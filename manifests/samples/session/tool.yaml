# A tool that checks session tokens with an OpenID Connect library. To see who has called it: kubectl logs deploy/sample-tool
apiVersion: v1
kind: Service
metadata:
  name: sample-tool
spec:
  selector: {app: sample-tool}
  ports:
    - port: 8080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sample-tool
spec:
  selector:
    matchLabels: {app: sample-tool}
  template:
    metadata:
      labels: {app: sample-tool}
    spec:
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      enableServiceLinks: false
      containers:
        - name: tool
          image: sandbox.omnia/sample-session:dev
          args: [tool]
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
