metadata:
  annotations:
    cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
    karpenter.sh/do-not-disrupt: "true"
    sandbox.omnia/etc-gitconfig: |
      c
    sandbox.omnia/etc-group: |
      g
    sandbox.omnia/etc-of-image: sha256:1
    sandbox.omnia/etc-passwd: |
      p
    sandbox.omnia/exec: "true"
    sandbox.omnia/gated: "true"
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
    - /.omnia-phegx53udhrt6/sandbox-tools
    - serve
    - --addr=:8080
    - --workdir=/tmp
    - --max-saved-bytes=67108864
    - --disk=/tmp
    - --disk-limit=536870912
    - --guard-disk=536870912:/tmp
    - --guard-disk=1677721600:/
    - --canary=10.96.0.5:8084
    - --control-hash=2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b
    env:
    - name: SANDBOX_POD_IPS
      valueFrom:
        fieldRef:
          fieldPath: status.podIPs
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
      httpGet:
        path: /healthz
        port: mcp
        scheme: HTTP
      initialDelaySeconds: 1
      periodSeconds: 1
      successThreshold: 1
      timeoutSeconds: 1
    resources:
      limits:
        cpu: "1"
        ephemeral-storage: 2112Mi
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
    - mountPath: /.omnia
      name: tools-phegx53udhrt6
      readOnly: true
    - mountPath: /etc/passwd
      name: etc-phegx53udhrt6
      readOnly: true
      subPath: passwd
    - mountPath: /etc/group
      name: etc-phegx53udhrt6
      readOnly: true
      subPath: group
    - mountPath: /etc/gitconfig
      name: etc-phegx53udhrt6
      readOnly: true
      subPath: gitconfig
    - mountPath: /.omnia-phegx53udhrt6
      name: tools-phegx53udhrt6
      readOnly: true
    workingDir: /tmp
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
      sizeLimit: 1Gi
    name: sandbox-tmp
  - emptyDir:
      sizeLimit: 64Mi
    name: sandbox-tools
  - image:
      pullPolicy: IfNotPresent
      reference: tools:2
    name: tools-phegx53udhrt6
  - downwardAPI:
      items:
      - fieldRef:
          fieldPath: metadata.annotations['sandbox.omnia/etc-passwd']
        path: passwd
      - fieldRef:
          fieldPath: metadata.annotations['sandbox.omnia/etc-group']
        path: group
      - fieldRef:
          fieldPath: metadata.annotations['sandbox.omnia/etc-gitconfig']
        path: gitconfig
    name: etc-phegx53udhrt6
status: {}
