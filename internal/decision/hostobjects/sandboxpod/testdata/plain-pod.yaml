metadata:
  annotations:
    cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
    karpenter.sh/do-not-disrupt: "true"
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
  - env:
    - name: KUBERNETES_SERVICE_HOST
    - name: KUBERNETES_SERVICE_PORT
    - name: KUBERNETES_SERVICE_PORT_HTTPS
    - name: KUBERNETES_PORT
    - name: KUBERNETES_PORT_443_TCP
    - name: KUBERNETES_PORT_443_TCP_PROTO
    - name: KUBERNETES_PORT_443_TCP_PORT
    - name: KUBERNETES_PORT_443_TCP_ADDR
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
      periodSeconds: 1
      successThreshold: 1
      tcpSocket:
        port: mcp
      timeoutSeconds: 1
    resources:
      limits:
        cpu: "1"
        ephemeral-storage: 1536Mi
        memory: 512Mi
      requests:
        ephemeral-storage: "0"
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: false
    volumeMounts:
    - mountPath: /tmp
      name: sandbox-tmp
  enableServiceLinks: false
  restartPolicy: Always
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
    sysctls:
    - name: net.ipv4.ping_group_range
      value: 1 0
  terminationGracePeriodSeconds: 10
  volumes:
  - emptyDir:
      sizeLimit: 512Mi
    name: sandbox-tmp
status: {}
