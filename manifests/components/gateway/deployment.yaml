apiVersion: apps/v1
kind: Deployment
metadata:
  name: sandbox-gateway
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-gateway
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: sandbox-gateway
  template:
    metadata:
      labels:
        # The NetworkPolicy of each sandbox admits the pods of this namespace that have this name.
        app.kubernetes.io/name: sandbox-gateway
        app.kubernetes.io/part-of: omnia-sandboxes
        # A service mesh would hide callers' addresses and ports from NetworkPolicies.
        sidecar.istio.io/inject: "false"
        istio.io/dataplane-mode: none
      annotations:
        linkerd.io/inject: disabled
    spec:
      serviceAccountName: sandbox-gateway
      enableServiceLinks: false
      # The preStop hook takes 5 s, and running calls get 30 s.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: sandbox-gateway}
          matchLabelKeys: [pod-template-hash]
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: sandbox-gateway}
          matchLabelKeys: [pod-template-hash]
      # The scheduler ignores both constraints on nodes that have no zone label. This keeps replicas apart there too.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: sandbox-gateway}
                matchLabelKeys: [pod-template-hash]
      containers:
        - name: gateway
          image: sandbox-gateway
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - --addr=:8080
            - --status-addr=:8081
          env:
            # Near the container's limit, Go frees memory instead of growing.
            - {name: GOMEMLIMIT, value: 900MiB}
          ports:
            - {name: mcp, containerPort: 8080}
            - {name: status, containerPort: 8081}
          readinessProbe:
            httpGet: {path: /readyz, port: status}
            periodSeconds: 2
            failureThreshold: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: status}
            periodSeconds: 10
            failureThreshold: 6
            timeoutSeconds: 10
          lifecycle:
            # The replica accepts calls until every node has taken it out of the Service.
            preStop:
              sleep: {seconds: 5}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
