# A receiver of usage reports. Give the server --usage-report-url=http://receiver.sample-usage.svc:8080; the demo's server reports to it already.
# To read the ledger: kubectl exec -n sample-usage deploy/receiver -- /session ledger
apiVersion: v1
kind: Namespace
metadata:
  name: sample-usage
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: receiver
  namespace: sample-usage
---
# It checks the server's token by a TokenReview.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: sample-usage-receiver
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:auth-delegator"}
subjects:
  - {kind: ServiceAccount, name: receiver, namespace: sample-usage}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: ledger
  namespace: sample-usage
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: receiver
  namespace: sample-usage
spec:
  selector: {app: receiver}
  ports:
    - port: 8080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: receiver
  namespace: sample-usage
spec:
  # The ledger has one writer.
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: receiver}
  template:
    metadata:
      labels: {app: receiver}
    spec:
      serviceAccountName: receiver
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      enableServiceLinks: false
      containers:
        - name: receiver
          image: sandbox.omnia/sample-session:dev
          args: [receiver]
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: ledger, mountPath: /data}
      volumes:
        - name: ledger
          persistentVolumeClaim: {claimName: ledger}
