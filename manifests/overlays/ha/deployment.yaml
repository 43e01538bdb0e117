apiVersion: apps/v1
kind: Deployment
metadata:
  name: sandbox-apiserver
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-apiserver
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  replicas: 3
  # A replica is given up only when its successor serves.
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    spec:
      # On nodes, and in zones, of their own where there are enough.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: sandbox-apiserver}
          matchLabelKeys: [pod-template-hash]
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: sandbox-apiserver}
          matchLabelKeys: [pod-template-hash]
      # The scheduler ignores both constraints on nodes that have no zone label. This keeps replicas apart there too.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: sandbox-apiserver}
                matchLabelKeys: [pod-template-hash]
