metadata:
  annotations:
    cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
    karpenter.sh/do-not-disrupt: "true"
    sandbox.omnia/exec: "true"
  labels:
    app.kubernetes.io/managed-by: sandbox-apiserver
    app.kubernetes.io/name: omnia-sandbox
    omnia.altairalabs.ai/sandbox-agent-runtime: my-agent
    sandbox.omnia/egress: egress-aaaaaaaaaaaaa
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
    - --workdir=/tmp
    - --max-saved-bytes=67108864
    - --disk=/tmp
    - --disk-limit=536870912
    - --guard-disk=536870912:/tmp
    - --guard-disk=1677721600:/
    - --name-server
    - --cluster-domain=corp.example
    - --name-proxy=10.96.0.7:3128
    - --name=mirror.artifacts=10.96.0.8
    - --name=mirror.artifacts.svc=10.96.0.8
    - --name=mirror.artifacts.svc.corp.example=10.96.0.8
    env:
    - name: SANDBOX_POD_IPS
      valueFrom:
        fieldRef:
          fieldPath: status.podIPs
    - name: GIT_SSL_CAINFO
      value: /of/the/class
    - name: TOKEN
      value: $$(NONE)
    - name: SSL_CERT_FILE
      value: /.omnia/ca-bundle.crt
    - name: CURL_CA_BUNDLE
      value: /.omnia/ca-bundle.crt
    - name: REQUESTS_CA_BUNDLE
      value: /.omnia/ca-bundle.crt
    - name: NODE_EXTRA_CA_CERTS
      value: /.omnia/ca-bundle.crt
    - name: CARGO_HTTP_CAINFO
      value: /.omnia/ca-bundle.crt
    - name: DENO_CERT
      value: /.omnia/ca-bundle.crt
    - name: GRPC_DEFAULT_SSL_ROOTS_FILE_PATH
      value: /.omnia/ca-bundle.crt
    - name: APT_CONFIG
      value: /.omnia/apt.conf
    - name: JAVA_TOOL_OPTIONS
      value: -Djavax.net.ssl.trustStore=/.omnia/ca-bundle.p12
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
    - mountPath: /etc/chromium/policies/recommended
      name: policies-phegx53udhrt6
    - mountPath: /etc/opt/chrome/policies/recommended
      name: policies-phegx53udhrt6
      readOnly: true
    - mountPath: /etc/opt/chrome_for_testing/policies/recommended
      name: policies-phegx53udhrt6
      readOnly: true
    workingDir: /tmp
  dnsConfig:
    nameservers:
    - 127.0.0.11
  dnsPolicy: None
  enableServiceLinks: false
  initContainers:
  - args:
    - prepare
    - --install=/.omnia
    - --canary=10.96.0.7:3129
    - --proxy=10.96.0.7:3128
    - --ca-fingerprint=abc=
    - --bundle=/.omnia
    env:
    - name: SANDBOX_POD_IPS
      valueFrom:
        fieldRef:
          fieldPath: status.podIPs
    - name: NVIDIA_VISIBLE_DEVICES
      value: void
    image: tools:1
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
    - name: net.ipv4.ip_unprivileged_port_start
      value: "0"
  terminationGracePeriodSeconds: 10
  volumes:
  - emptyDir:
      sizeLimit: 1Gi
    name: sandbox-tmp
  - emptyDir:
      sizeLimit: 64Mi
    name: sandbox-tools
  - emptyDir:
      sizeLimit: 4Mi
    name: policies-phegx53udhrt6
status: {}
