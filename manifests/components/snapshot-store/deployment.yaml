apiVersion: apps/v1
kind: Deployment
metadata:
  name: sandbox-snapshot-store
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-snapshot-store
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  # Only one store may use the volume.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: sandbox-snapshot-store
  template:
    metadata:
      labels:
        # The NetworkPolicy of a sandbox with snapshots admits the pods of this namespace that have this name.
        app.kubernetes.io/name: sandbox-snapshot-store
        app.kubernetes.io/part-of: omnia-sandboxes
        # A service mesh would hide callers' addresses and ports from NetworkPolicies.
        sidecar.istio.io/inject: "false"
        istio.io/dataplane-mode: none
      annotations:
        linkerd.io/inject: disabled
    spec:
      serviceAccountName: sandbox-snapshot-store
      enableServiceLinks: false
      # Running orders get 20 s, and then remove what they have written.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: store
          image: sandbox-apiserver
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - snapshot-store
            - --dir=/var/lib/sandbox-snapshots
          env:
            # Near the container's limit, Go frees memory instead of growing.
            - {name: GOMEMLIMIT, value: 450MiB}
          ports:
            - {name: orders, containerPort: 8080}
            - {name: status, containerPort: 8081}
          readinessProbe:
            httpGet: {path: /readyz, port: status}
            periodSeconds: 2
            failureThreshold: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: status}
            periodSeconds: 10
            failureThreshold: 6
            timeoutSeconds: 10
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: archives, mountPath: /var/lib/sandbox-snapshots}
      volumes:
        - name: archives
          persistentVolumeClaim: {claimName: sandbox-snapshot-store}
