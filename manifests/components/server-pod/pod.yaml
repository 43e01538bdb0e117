apiVersion: apps/v1
kind: Workload
metadata:
  name: sandbox-apiserver
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: sandbox-apiserver
  template:
    metadata:
      labels:
        app.kubernetes.io/name: sandbox-apiserver
        app.kubernetes.io/part-of: omnia-sandboxes
        # A service mesh would hide callers' addresses and ports from NetworkPolicies.
        sidecar.istio.io/inject: "false"
        istio.io/dataplane-mode: none
      annotations:
        linkerd.io/inject: disabled
        sandbox.omnia/tools-image: sandbox-tools
        sandbox.omnia/egress-image: sandbox-egress
    spec:
      serviceAccountName: sandbox-apiserver
      enableServiceLinks: false
      # While the server is away no namespace can be deleted, in the whole cluster: it goes before what needs it.
      priorityClassName: system-cluster-critical
      # The shutdown delay, 5 s for watches to end, and plenty to spare for what is being answered.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: server
          image: sandbox-apiserver
          # Why it ended, such as that the store is not the one it was, is in the pod's status.
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - --secure-port=8443
            - --serving-cert-secret=sandbox-apiserver-cert
            - --cert-dir=/certs
            # For the aggregator to hear that this replica ends, before it does.
            - --shutdown-delay-duration=5s
            # A leader's container that starts again is who it was, and takes its own Lease up at once.
            - --lease-identity=$(POD_NAME)_$(POD_UID)
            - --tools-image=$(TOOLS_IMAGE)
            - --egress-image=$(EGRESS_IMAGE)
          env:
            # Near the container's limit, Go frees memory instead of growing.
            - {name: GOMEMLIMIT, value: 900MiB}
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_UID
              valueFrom:
                fieldRef: {fieldPath: metadata.uid}
            - name: TOOLS_IMAGE
              valueFrom:
                fieldRef: {fieldPath: "metadata.annotations['sandbox.omnia/tools-image']"}
            - name: EGRESS_IMAGE
              valueFrom:
                fieldRef: {fieldPath: "metadata.annotations['sandbox.omnia/egress-image']"}
          ports:
            - name: https
              containerPort: 8443
            - {name: pods, containerPort: 8083}
            - {name: canary, containerPort: 8084}
          startupProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 1
            failureThreshold: 120
          readinessProbe:
            httpGet: {path: /readyz, port: https, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 10
            failureThreshold: 6
            timeoutSeconds: 10
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: certs, mountPath: /certs}
            - {name: tmp, mountPath: /tmp}
            - {name: usage, mountPath: /var/run/secrets/omnia/usage, readOnly: true}
            - {name: snapshot-store, mountPath: /var/run/secrets/sandbox.omnia/snapshot-store, readOnly: true}
      volumes:
        # The certificate as the Secret holds it: the server writes it here and reloads it. Never on a disk.
        - name: certs
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
        # By this token the receiver of --usage-report-url knows the server. The Kubernetes API refuses it.
        - name: usage
          projected:
            sources:
              - serviceAccountToken: {path: token, audience: omnia-usage, expirationSeconds: 3600}
        # The snapshot store takes orders only with this token.
        - name: snapshot-store
          projected:
            sources:
              - serviceAccountToken: {path: token, audience: sandbox-snapshot-store, expirationSeconds: 3600}
