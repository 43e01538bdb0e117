metadata:
  annotations:
    sandbox.omnia/works-for: a b
  labels:
    app.kubernetes.io/managed-by: sandbox-apiserver
    app.kubernetes.io/name: sandbox-workspace
    sandbox.omnia/uid: sandbox-workspace
    sandbox.omnia/volume: workspace
  name: sandbox-workspace-remove
  namespace: my-agents
  ownerReferences:
  - apiVersion: v1
    controller: true
    kind: PersistentVolumeClaim
    name: workspace-my-agents-content
    uid: 0b9f6b1e-0000-4000-8000-000000000005
spec:
  activeDeadlineSeconds: 900
  automountServiceAccountToken: false
  containers:
  - args:
    - remove
    - --volume=/volume
    - --task={"paths":["sandboxes/a","sessions/b"]}
    image: tools:1
    imagePullPolicy: IfNotPresent
    name: remove
    resources:
      limits:
        cpu: "1"
        memory: 512Mi
      requests:
        cpu: 50m
        memory: 64Mi
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
    volumeMounts:
    - mountPath: /volume
      name: sandbox-workspace
  enableServiceLinks: false
  restartPolicy: Never
  securityContext:
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
    sysctls:
    - name: net.ipv4.ping_group_range
      value: 1 0
  terminationGracePeriodSeconds: 1
  volumes:
  - name: sandbox-workspace
    persistentVolumeClaim:
      claimName: workspace-my-agents-content
status: {}
