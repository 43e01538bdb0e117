- metadata:
    annotations:
      cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
      karpenter.sh/do-not-disrupt: "true"
      sandbox.omnia/server-ca: PEM
    labels:
      app.kubernetes.io/managed-by: sandbox-apiserver
      app.kubernetes.io/name: omnia-sandbox
      sandbox.omnia/agent: coder
      sandbox.omnia/uid: uid-of-sandbox
    name: coder-4k2qz7c3mvx5a-0
    namespace: agents
    ownerReferences:
    - apiVersion: sandbox.omnia/v1alpha1
      controller: true
      kind: Sandbox
      name: coder-4k2qz7c3mvx5a
      uid: uid-of-sandbox
    - apiVersion: v1
      kind: Namespace
      name: agents
      uid: 0b9f6b1e-0000-4000-8000-000000000003
  spec:
    automountServiceAccountToken: false
    containers:
    - command:
      - /.omnia/sandbox-tools
      - run
      - --
      - code
      env:
      - name: KUBERNETES_SERVICE_HOST
      - name: KUBERNETES_SERVICE_PORT
      - name: KUBERNETES_SERVICE_PORT_HTTPS
      - name: KUBERNETES_PORT
      - name: KUBERNETES_PORT_443_TCP
      - name: KUBERNETES_PORT_443_TCP_PROTO
      - name: KUBERNETES_PORT_443_TCP_PORT
      - name: KUBERNETES_PORT_443_TCP_ADDR
      - name: OMNIA_API
        value: https://pods.sandbox.omnia:8083
      - name: OMNIA_DELIVERY
        value: Bootstrap
      - name: NVIDIA_VISIBLE_DEVICES
        value: void
      image: example.test/agents/coder:1
      imagePullPolicy: IfNotPresent
      name: agent
      resources:
        limits:
          cpu: "1"
          ephemeral-storage: 1536Mi
          memory: 1Gi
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
      - mountPath: /var/run/omnia/identity
        name: identity
        readOnly: true
      - mountPath: /.omnia
        name: sandbox-tools
        readOnly: true
      - mountPath: /var/run/omnia/session
        name: sandbox-session
    enableServiceLinks: false
    hostAliases:
    - hostnames:
      - pods.sandbox.omnia
      ip: 10.0.0.9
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
          ephemeral-storage: 1536Mi
          memory: 1Gi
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
    restartPolicy: Never
    runtimeClassName: kata
    schedulingGates:
    - name: sandbox.omnia/run-once
    securityContext:
      fsGroup: 65532
      fsGroupChangePolicy: OnRootMismatch
      runAsGroup: 65532
      runAsNonRoot: true
      runAsUser: 65532
      seccompProfile:
        type: RuntimeDefault
    terminationGracePeriodSeconds: 10
    volumes:
    - emptyDir:
        sizeLimit: 512Mi
      name: sandbox-tmp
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
    - emptyDir:
        sizeLimit: 64Mi
      name: sandbox-tools
    - emptyDir:
        medium: Memory
        sizeLimit: 1Mi
      name: sandbox-session
  status: {}
- metadata:
    labels:
      app.kubernetes.io/managed-by: sandbox-apiserver
      app.kubernetes.io/name: omnia-sandbox
      sandbox.omnia/agent: coder
      sandbox.omnia/uid: uid-of-sandbox
    name: coder-4k2qz7c3mvx5a
    namespace: agents
  spec:
    egress:
    - ports:
      - port: 8083
        protocol: TCP
      to:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: sandbox-system
        podSelector:
          matchLabels:
            app.kubernetes.io/name: sandbox-apiserver
    podSelector:
      matchLabels:
        sandbox.omnia/uid: uid-of-sandbox
    policyTypes:
    - Ingress
    - Egress
