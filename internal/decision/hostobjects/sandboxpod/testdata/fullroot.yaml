metadata:
  annotations:
    cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
    karpenter.sh/do-not-disrupt: "true"
    sandbox.omnia/exec: "true"
  labels:
    app.kubernetes.io/managed-by: sandbox-apiserver
    app.kubernetes.io/name: omnia-sandbox
    omnia.altairalabs.ai/sandbox-agent-runtime: my-agent
    sandbox.omnia/uid: 0b9f6b1e-0000-4000-8000-000000000001
  name: my-agent-4k2qz7c3mvx5a-0
  namespace: my-agents
  ownerReferences:
  - apiVersion: sandbox.omnia/v1alpha1
    controller: true
    kind: Sandbox
    name: my-agent-4k2qz7c3mvx5a
    uid: 0b9f6b1e-0000-4000-8000-000000000001
  - apiVersion: v1
    kind: Namespace
    name: my-agents
    uid: 0b9f6b1e-0000-4000-8000-000000000003
spec:
  automountServiceAccountToken: false
  containers:
  - command:
    - /.omnia/sandbox-tools
    - serve
    - --addr=:8080
    - --workdir=/app
    - --max-saved-bytes=67108864
    - --full-root
    - --user=user
    - --uid=1000
    - --sudo
    - --disk=/
    - --disk-limit=1140850688
    - --guard-disk=1140850688:/
    env:
    - name: KUBERNETES_SERVICE_HOST
    - name: KUBERNETES_SERVICE_PORT
    - name: KUBERNETES_SERVICE_PORT_HTTPS
    - name: KUBERNETES_PORT
    - name: KUBERNETES_PORT_443_TCP
    - name: KUBERNETES_PORT_443_TCP_PROTO
    - name: KUBERNETES_PORT_443_TCP_PORT
    - name: KUBERNETES_PORT_443_TCP_ADDR
    - name: SANDBOX_NODE_ADDRESSES
      valueFrom:
        fieldRef:
          fieldPath: status.hostIPs
    - name: NVIDIA_VISIBLE_DEVICES
      value: void
    image: example.test/shell:1
    imagePullPolicy: IfNotPresent
    name: sandbox
    ports:
    - containerPort: 8080
      name: mcp
      protocol: TCP
    readinessProbe:
      failureThreshold: 10
      httpGet:
        path: /healthz
        port: mcp
        scheme: HTTP
      periodSeconds: 1
      successThreshold: 1
      timeoutSeconds: 1
    resources:
      limits:
        cpu: "1"
        ephemeral-storage: 1600Mi
        memory: 512Mi
      requests:
        ephemeral-storage: "0"
    securityContext:
      allowPrivilegeEscalation: true
      capabilities:
        add:
        - AUDIT_WRITE
        - CHOWN
        - DAC_OVERRIDE
        - FOWNER
        - FSETID
        - KILL
        - NET_BIND_SERVICE
        - SETFCAP
        - SETGID
        - SETPCAP
        - SETUID
        - SYS_CHROOT
        drop:
        - ALL
      readOnlyRootFilesystem: false
    volumeMounts:
    - mountPath: /.omnia
      name: sandbox-tools
      readOnly: true
  enableServiceLinks: false
  hostUsers: false
  initContainers:
  - args:
    - prepare
    - --install=/.omnia
    env:
    - name: NVIDIA_VISIBLE_DEVICES
      value: void
    image: tools:2
    imagePullPolicy: IfNotPresent
    name: prepare
    resources:
      limits:
        cpu: "1"
        ephemeral-storage: 1600Mi
        memory: 512Mi
      requests:
        ephemeral-storage: "0"
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
    volumeMounts:
    - mountPath: /.omnia
      name: sandbox-tools
  restartPolicy: Always
  securityContext:
    runAsGroup: 0
    runAsNonRoot: false
    runAsUser: 0
    seccompProfile:
      type: RuntimeDefault
    sysctls:
    - name: net.ipv4.ping_group_range
      value: 1 0
  terminationGracePeriodSeconds: 10
  volumes:
  - emptyDir:
      sizeLimit: 64Mi
    name: sandbox-tools
status: {}
