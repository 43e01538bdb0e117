- metadata:
    annotations:
      cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
      karpenter.sh/do-not-disrupt: "true"
      sandbox.omnia/server-ca: PEM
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
    - args:
      - -state-file=/session/state.json
      env:
      - name: SANDBOX_POD_IPS
        valueFrom:
          fieldRef:
            fieldPath: status.podIPs
      - name: GIT_SSL_CAINFO
        value: /of/the/class
      - name: TOKEN
        value: $$(NONE)
      - name: HTTP_PROXY
        value: http://10.96.0.7:3128
      - name: http_proxy
        value: http://10.96.0.7:3128
      - name: HTTPS_PROXY
        value: http://10.96.0.7:3128
      - name: https_proxy
        value: http://10.96.0.7:3128
      - name: NO_PROXY
        value: localhost,127.0.0.1,::1,0.0.0.0,my-agent-4k2qz7c3mvx5a-0,mirror,mirror.my-agents,mirror.my-agents.svc,mirror.my-agents.svc.cluster.local,app.my-agents,app.my-agents.svc,app.my-agents.svc.cluster.local,$(SANDBOX_POD_IPS)
      - name: no_proxy
        value: localhost,127.0.0.1,::1,0.0.0.0,my-agent-4k2qz7c3mvx5a-0,mirror,mirror.my-agents,mirror.my-agents.svc,mirror.my-agents.svc.cluster.local,app.my-agents,app.my-agents.svc,app.my-agents.svc.cluster.local,$(SANDBOX_POD_IPS)
      - name: NODE_USE_ENV_PROXY
        value: "1"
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
        value: -Djavax.net.ssl.trustStore=/.omnia/ca-bundle.p12 -Dhttps.proxyHost=10.96.0.7
          -Dhttps.proxyPort=3128 -Dhttp.nonProxyHosts=localhost|127.0.0.1|::1|0.0.0.0|my-agent-4k2qz7c3mvx5a-0|mirror|mirror.my-agents|mirror.my-agents.svc|mirror.my-agents.svc.cluster.local|app.my-agents|app.my-agents.svc|app.my-agents.svc.cluster.local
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
          ephemeral-storage: 1601Mi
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
      - mountPath: /session
        name: session
      - mountPath: /tmp
        name: sandbox-tmp
      - mountPath: /.omnia
        name: sandbox-tools
        readOnly: true
    enableServiceLinks: false
    hostAliases:
    - hostnames:
      - tracker.example.com
      ip: 10.96.0.7
    - hostnames:
      - pods.sandbox.omnia
      ip: 10.96.0.9
    initContainers:
    - args:
      - prepare
      - --server=https://pods.sandbox.omnia:8083
      - --session=forum=/session/state.json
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
          ephemeral-storage: 1601Mi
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
      - mountPath: /var/run/omnia/identity
        name: identity
        readOnly: true
      - mountPath: /session
        name: session
      - mountPath: /.omnia
        name: sandbox-tools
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
        sizeLimit: 1Mi
      name: session
    - emptyDir:
        sizeLimit: 512Mi
      name: sandbox-tmp
    - emptyDir:
        sizeLimit: 64Mi
      name: sandbox-tools
    - name: identity
      projected:
        sources:
        - serviceAccountToken:
            audience: omnia-sandboxes
            expirationSeconds: 3600
            path: token
        - downwardAPI:
            items:
            - fieldRef:
                fieldPath: metadata.annotations['sandbox.omnia/server-ca']
              path: ca.crt
  status: {}
- metadata:
    labels:
      app.kubernetes.io/managed-by: sandbox-apiserver
      app.kubernetes.io/name: omnia-sandbox
      omnia.altairalabs.ai/sandbox-agent-runtime: my-agent
      sandbox.omnia/egress: egress-aaaaaaaaaaaaa
      sandbox.omnia/uid: 0b9f6b1e-0000-4000-8000-000000000001
    name: my-agent-4k2qz7c3mvx5a
    namespace: my-agents
  spec:
    ingress:
    - from:
      - podSelector:
          matchLabels:
            app.kubernetes.io/instance: my-agent
            app.kubernetes.io/managed-by: omnia-operator
            app.kubernetes.io/name: omnia-agent
            omnia.altairalabs.ai/component: agent
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: sandbox-system
        podSelector:
          matchLabels:
            app.kubernetes.io/name: sandbox-apiserver
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: sandbox-system
        podSelector:
          matchLabels:
            app.kubernetes.io/name: sandbox-gateway
      ports:
      - port: 8080
        protocol: TCP
    podSelector:
      matchLabels:
        sandbox.omnia/uid: 0b9f6b1e-0000-4000-8000-000000000001
    policyTypes:
    - Ingress
    - Egress
