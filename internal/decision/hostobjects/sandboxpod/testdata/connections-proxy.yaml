- metadata:
    labels:
      app.kubernetes.io/managed-by: sandbox-apiserver
      app.kubernetes.io/name: sandbox-egress
      sandbox.omnia/egress-proxy: egress-aaaaaaaaaaaaa
      sandbox.omnia/uid: egress-aaaaaaaaaaaaa
    name: egress-aaaaaaaaaaaaa
    namespace: my-agents
    ownerReferences:
    - apiVersion: v1
      kind: Namespace
      name: my-agents
      uid: uid
  spec:
    egress:
    - ports:
      - port: 8083
        protocol: TCP
    - ports:
      - port: 8083
        protocol: TCP
      to:
      - ipBlock:
          cidr: 10.96.0.9/32
    - ports:
      - port: 443
        protocol: TCP
      to:
      - ipBlock:
          cidr: 0.0.0.0/0
          except:
          - 0.0.0.0/8
          - 10.0.0.0/8
          - 100.64.0.0/10
          - 127.0.0.0/8
          - 169.254.0.0/16
          - 172.16.0.0/12
          - 192.0.0.0/24
          - 192.0.2.0/24
          - 192.31.196.0/24
          - 192.52.193.0/24
          - 192.88.99.0/24
          - 192.168.0.0/16
          - 192.175.48.0/24
          - 198.18.0.0/15
          - 198.51.100.0/24
          - 203.0.113.0/24
          - 240.0.0.0/4
          - 224.0.0.0/4
          - 168.63.129.16/32
    - ports:
      - port: 443
        protocol: TCP
      to:
      - ipBlock:
          cidr: 10.20.0.0/16
    - ports:
      - port: 53
        protocol: TCP
      - port: 53
        protocol: UDP
      to:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: kube-system
        podSelector:
          matchLabels:
            k8s-app: kube-dns
    ingress:
    - from:
      - podSelector:
          matchLabels:
            sandbox.omnia/egress: egress-aaaaaaaaaaaaa
      ports:
      - port: 3128
        protocol: TCP
    - ports:
      - port: 3129
        protocol: TCP
    podSelector:
      matchLabels:
        sandbox.omnia/uid: egress-aaaaaaaaaaaaa
    policyTypes:
    - Ingress
    - Egress
- metadata:
    labels:
      app.kubernetes.io/managed-by: sandbox-apiserver
      app.kubernetes.io/name: sandbox-egress
      sandbox.omnia/egress-proxy: egress-aaaaaaaaaaaaa
      sandbox.omnia/uid: egress-aaaaaaaaaaaaa
    name: egress-aaaaaaaaaaaaa
    namespace: my-agents
    ownerReferences:
    - apiVersion: v1
      kind: Namespace
      name: my-agents
      uid: uid
  spec:
    ports:
    - name: proxy
      port: 3128
      protocol: TCP
      targetPort: 3128
    - name: canary
      port: 3129
      protocol: TCP
      targetPort: 3129
    - name: https
      port: 443
      protocol: TCP
      targetPort: 3128
    - name: http
      port: 80
      protocol: TCP
      targetPort: 3128
    selector:
      sandbox.omnia/uid: egress-aaaaaaaaaaaaa
    type: ClusterIP
  status:
    loadBalancer: {}
- metadata:
    annotations:
      sandbox.omnia/connections: uid
    labels:
      app.kubernetes.io/managed-by: sandbox-apiserver
      app.kubernetes.io/name: sandbox-egress
      sandbox.omnia/egress-proxy: egress-aaaaaaaaaaaaa
      sandbox.omnia/uid: egress-aaaaaaaaaaaaa
    name: egress-aaaaaaaaaaaaa
    namespace: my-agents
    ownerReferences:
    - apiVersion: v1
      kind: Namespace
      name: my-agents
      uid: uid
  spec:
    replicas: 2
    revisionHistoryLimit: 0
    selector:
      matchLabels:
        sandbox.omnia/uid: egress-aaaaaaaaaaaaa
    strategy:
      rollingUpdate:
        maxUnavailable: 1
    template:
      metadata:
        annotations:
          linkerd.io/inject: disabled
          sandbox.omnia/built: ng6abbih5apta
          sandbox.omnia/server-ca: PEM
        labels:
          app.kubernetes.io/managed-by: sandbox-apiserver
          app.kubernetes.io/name: sandbox-egress
          istio.io/dataplane-mode: none
          sandbox.omnia/egress-proxy: egress-aaaaaaaaaaaaa
          sandbox.omnia/uid: egress-aaaaaaaaaaaaa
          sidecar.istio.io/inject: "false"
      spec:
        automountServiceAccountToken: false
        containers:
        - args:
          - --server=10.96.0.9:8083
          - --identity=/var/run/omnia/identity
          - --credentials=/var/run/omnia/credentials
          - --allowed-cidr=10.20.0.0/16
          - --denied-cidr=::/0
          env:
          - name: GOMEMLIMIT
            value: 400MiB
          image: egress:1
          imagePullPolicy: IfNotPresent
          name: proxy
          readinessProbe:
            failureThreshold: 10
            periodSeconds: 1
            successThreshold: 1
            tcpSocket:
              port: 3129
            timeoutSeconds: 1
          resources:
            limits:
              cpu: "1"
              memory: 512Mi
            requests:
              cpu: 10m
              memory: 32Mi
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
          - mountPath: /var/run/omnia/credentials
            name: credentials
            readOnly: true
        enableServiceLinks: false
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
        topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              sandbox.omnia/uid: egress-aaaaaaaaaaaaa
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
        volumes:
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
        - name: credentials
          projected:
            sources:
            - secret:
                items:
                - key: token
                  path: tracker/token
                name: tracker
                optional: true
  status: {}
- metadata:
    labels:
      app.kubernetes.io/managed-by: sandbox-apiserver
      app.kubernetes.io/name: sandbox-egress
      sandbox.omnia/egress-proxy: egress-aaaaaaaaaaaaa
      sandbox.omnia/uid: egress-aaaaaaaaaaaaa
    name: egress-aaaaaaaaaaaaa
    namespace: my-agents
    ownerReferences:
    - apiVersion: v1
      kind: Namespace
      name: my-agents
      uid: uid
  spec:
    maxUnavailable: 1
    selector:
      matchLabels:
        sandbox.omnia/uid: egress-aaaaaaaaaaaaa
    unhealthyPodEvictionPolicy: AlwaysAllow
  status:
    currentHealthy: 0
    desiredHealthy: 0
    disruptionsAllowed: 0
    expectedPods: 0
