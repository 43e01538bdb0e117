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
    - --workdir=/testbed
    - --max-saved-bytes=67108864
    - --shell=bash
    - --max-output-bytes=32768
    - --default-timeout=50s
    - --guard-disk=536870912:/tmp
    - --guard-disk=1677721600:/
    env:
    - name: HOME
      value: /home/$$(A)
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
      name: sandbox-tools
      readOnly: true
    - mountPath: /etc/passwd
      name: sandbox-tools
      readOnly: true
      subPath: etc/passwd
    - mountPath: /etc/group
      name: sandbox-tools
      readOnly: true
      subPath: etc/group
    - mountPath: /etc/gitconfig
      name: sandbox-tools
      readOnly: true
      subPath: etc/gitconfig
    workingDir: /testbed
  enableServiceLinks: false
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
        ephemeral-storage: 2112Mi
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
  - command:
    - /.omnia/sandbox-tools
    - add-user
    - --to=/.omnia/etc
    - --report=/dev/termination-log
    - --name=agent
    - --home=/home/$$(A)
    env:
    - name: NVIDIA_VISIBLE_DEVICES
      value: void
    image: example.test/shell:1
    imagePullPolicy: IfNotPresent
    name: add-user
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
      name: sandbox-tools
    - mountPath: /.omnia/etc
      name: sandbox-tools
      subPath: etc
    workingDir: /
  restartPolicy: Always
  securityContext:
    fsGroup: 1000
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 1000
    runAsNonRoot: true
    runAsUser: 1000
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
status: {}
