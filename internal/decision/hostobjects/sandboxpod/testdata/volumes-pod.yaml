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
    sandbox.omnia/volume-bl6xykue6t3g4: "true"
    sandbox.omnia/volume-lypm5ydkp7ag6: "true"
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
    - --shell=bash
    - --max-output-bytes=32768
    - --default-timeout=50s
    - --snapshots=0b9f6b1e-0000-4000-8000-000000000001
    - --remove-stale-locks
    - --snapshot-volume=/tmp
    - --data-volume=/data
    - --data-volume=/files
    - --data-volume=/$$(cache):rw
    - --disk=/tmp
    - --disk-limit=4294967296
    - --guard-disk=4294967296:/tmp
    - --guard-disk=5435817984:/
    env:
    - name: SANDBOX_CPU_LIMIT_MILLICORES
      value: "1000"
    - name: KUBERNETES_SERVICE_HOST
    - name: KUBERNETES_SERVICE_PORT
    - name: KUBERNETES_SERVICE_PORT_HTTPS
    - name: KUBERNETES_PORT
    - name: KUBERNETES_PORT_443_TCP
    - name: KUBERNETES_PORT_443_TCP_PROTO
    - name: KUBERNETES_PORT_443_TCP_PORT
    - name: KUBERNETES_PORT_443_TCP_ADDR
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
        ephemeral-storage: 6480Mi
        example.com/gpu: "2"
        memory: 512Mi
      requests:
        ephemeral-storage: "0"
        example.com/gpu: "2"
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
    - mountPath: /data
      name: data-data
      readOnly: true
      recursiveReadOnly: IfPossible
    - mountPath: /files
      name: data-files
      readOnly: true
    - mountPath: /$(cache)
      name: data-cache
    - mountPath: /.omnia-phegx53udhrt6
      name: sandbox-tools
      readOnly: true
    workingDir: /tmp
  enableServiceLinks: false
  initContainers:
  - args:
    - prepare
    - --install=/.omnia
    env:
    - name: NVIDIA_VISIBLE_DEVICES
      value: void
    image: tools:1
    imagePullPolicy: IfNotPresent
    name: prepare
    resources:
      limits:
        cpu: "1"
        ephemeral-storage: 6480Mi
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
    - /.omnia-phegx53udhrt6/sandbox-tools
    - add-user
    - --to=/.omnia/etc
    - --report=/dev/termination-log
    env:
    - name: NVIDIA_VISIBLE_DEVICES
      value: void
    image: example.test/shell:1
    imagePullPolicy: IfNotPresent
    name: add-user
    resources:
      limits:
        cpu: "1"
        ephemeral-storage: 6480Mi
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
    - mountPath: /.omnia-phegx53udhrt6
      name: sandbox-tools
      readOnly: true
    workingDir: /
  restartPolicy: Always
  runtimeClassName: gpu
  securityContext:
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  terminationGracePeriodSeconds: 10
  tolerations:
  - effect: NoSchedule
    key: example.com/gpu
    operator: Exists
  volumes:
  - emptyDir:
      sizeLimit: 5Gi
    name: sandbox-tmp
  - emptyDir:
      sizeLimit: 64Mi
    name: sandbox-tools
  - name: data-data
    persistentVolumeClaim:
      claimName: imagenet
      readOnly: true
  - image:
      pullPolicy: IfNotPresent
      reference: example.com/files:1
    name: data-files
  - name: data-cache
    persistentVolumeClaim:
      claimName: cache
status: {}
