# An acquire waits by design, up to 25 seconds, and holds a seat of the Kubernetes API server all that time. Given seats of
# its own, it can hold up neither anybody's kubectl nor its own caller's other requests. Some of them are lent to
# others while nobody waits, and none is borrowed: more acquires than seats queue among themselves, fairly by namespace.
# With the API server's default of 600 seats, a share of 100 beside the built-in 245 comes to 174 of them.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata:
  name: sandbox-acquire
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: 100
    # Seats that were lent take up to 10 seconds to come back. About 104 are never lent: enough for the 85 acquires of one namespace that may wait
    # in a replica, and for some others.
    lendablePercent: 40
    borrowingLimitPercent: 0
    limitResponse:
      type: Queue
      queuing:
        queues: 64
        handSize: 6
        queueLengthLimit: 50
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: sandbox-acquire
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  priorityLevelConfiguration:
    name: sandbox-acquire
  # Before the schemas of the API server's own that match every ServiceAccount and every user (9000 and above).
  matchingPrecedence: 1000
  distinguisherMethod:
    type: ByNamespace
  rules:
    - subjects:
        - kind: Group
          group: {name: system:authenticated}
      resourceRules:
        - apiGroups: [sandbox.omnia]
          resources:
            - sandboxclaims/acquire
            - sandboxclaims/enrol
            - sandboxclaims/hosts
            - sandboxclaims/snapshot
            - sandboxclaims/sync
            - projectversions/undo
            - projectversions/retry
            - sandboxclaims/propose
            - projectversions/review
            - projectversions/approve
            - projectversions/reject
            - sandboxprojects/push
            - sandboxprojects/pull
          verbs: [create]
          namespaces: ["*"]
        - apiGroups: [sandbox.omnia]
          resources: [projectversions/diff]
          verbs: [get]
          namespaces: ["*"]
---
# The server's own requests. All its callers wait for some of them, and so they must not queue behind what other ServiceAccounts ask. One namespace's
# sandboxes do not hold up those of others.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: sandbox-apiserver
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  priorityLevelConfiguration:
    name: workload-high
  matchingPrecedence: 999
  distinguisherMethod:
    type: ByNamespace
  rules:
    - subjects:
        - kind: ServiceAccount
          serviceAccount: {name: sandbox-apiserver, namespace: sandbox-system}
      resourceRules:
        - apiGroups: ["*"]
          resources: ["*"]
          verbs: ["*"]
          clusterScope: true
          namespaces: ["*"]
