# With these defaults, the chart installs the same objects as install.yaml.
# The comment above each value is published in docs/reference/chart.md. Links are relative to that page.

images:
  # The image of the API server and the snapshot store.
  server: "@SERVER_IMAGE@"
  # The image of the gateway.
  gateway: "@GATEWAY_IMAGE@"
  # The image of the tool server. Sandbox pods pull it in their own namespaces.
  tools: "@TOOLS_IMAGE@"
  # The image of the egress proxy. Proxy pods pull it in the namespaces of their sandboxes.
  egress: "@EGRESS_IMAGE@"

# Pull Secrets for a private registry, such as `[{name: registry}]`. All pods use them, so each must exist in `sandbox-system` and
# in every namespace with sandboxes.
imagePullSecrets: []

# Create Omnia's CRDs, as `omnia-crds.yaml` does. Set this on a cluster without Omnia. The chart never updates or deletes the CRDs,
# and creates none if the cluster already has any CRD of Omnia. `helm template` cannot check that, so when you use it for a cluster
# with Omnia, leave this false.
crds: false

# Allow every ServiceAccount to acquire the sandboxes of its own AgentRuntime. If false, bind the ClusterRole
# `omnia-sandboxes:acquire` yourself.
acquireForServiceAccounts: true

# Allow the server to run egress proxies, which mount the Secrets of Connections, in every namespace. If false, bind the ClusterRole
# `omnia-sandboxes:egress` to the server's ServiceAccount in each namespace that has Connections.
egressInAllNamespaces: true

# Allow agent sessions in every namespace. This lets the server read all Secrets and ConfigMaps. If false, bind the ClusterRole
# `omnia-sandboxes:sessions` to the server's ServiceAccount in each namespace that has Agents.
agentSessions: false

# The number of server replicas. If null, it is 1 with the embedded etcd, which allows only one, and 3 with an external etcd.
replicas: null

etcd:
  # Use your own etcd cluster instead of the embedded etcd, as `install-ha.yaml` does. Changing this later does not migrate any data.
  external: false
  # For an external etcd, the ConfigMap in `sandbox-system` whose key `servers` lists the members' URLs, separated by commas.
  configMap: sandbox-etcd
  # For an external etcd, the Secret in `sandbox-system` with `ca.crt`, `tls.crt` and `tls.key`.
  clientSecret: sandbox-etcd-client
  # For an external etcd, the members' port. The server's NetworkPolicy allows it.
  port: 2379

# The volume of the embedded etcd. Kubernetes does not allow these values to change after installation.
storage:
  # The volume's StorageClass. If empty, the cluster's default is used.
  className: ""
  # The volume's size.
  size: 5Gi

# The port on which the control plane reaches the server. Managed control planes can often reach only 443 and 10250.
securePort: 8443

# Run the server in the host's network, for a control plane that cannot reach the pod network. Each replica then needs a node on
# which `securePort`, 8083 and 8084 are free. The Pod Security level of `sandbox-system` becomes `privileged`, and most network
# plugins do not apply the server's NetworkPolicy.
hostNetwork: false

# The addresses of the nodes on which the server may run, such as `[10.0.0.0/24]`. Agent sessions need them with `hostNetwork`: an
# agent's NetworkPolicy cannot select the server's pods then, so it allows port 8083 at these addresses instead.
# Lists of hosts need them too, because the egress proxies admit the server from these addresses.
podEndpointCIDRs: []

# The mount roles that an acquire may declare in every Workspace. `[]` means none. If null, there is one role: `{name: project,
# path: "arena/workspaces/{id}/{user}", mustExist: true, minRole: editor}`. The server does not start if two paths overlap, or if a
# path reaches a reserved directory.
mountRoles: null

# The server's requests and limits, which are merged into the defaults. Go's memory limit follows `limits.memory`.
resources: {}
# The node selector of the server's pods.
nodeSelector: {}
# The tolerations of the server's pods.
tolerations: []
# The PriorityClass of the server's pods. If empty, it is `system-cluster-critical`.
priorityClassName: ""
# Additional labels for the server's pods.
podLabels: {}
# Additional annotations for the server's pods.
podAnnotations: {}

# Settings for every pod: the server, the gateway, the snapshot store, sandboxes, egress proxies, workspace pods and probes.
allPods:
  # Additional labels for every pod.
  labels: {}
  # Additional annotations for every pod.
  annotations: {}

# The keys that a class may use in `podLabels` and `podAnnotations`, such as `example.com/team` or `example.com/*`. Do not list keys
# that a network plugin or a webhook acts on.
classPodKeys: []

# Whether each sandbox gets its own user namespace: `Always`, `Never` or `Auto`. With `Auto`, a probe pod tests for support. A class
# can override this.
userNamespaces: Auto

# RuntimeClasses with which a class with `fullRoot` runs without a user namespace. List only those that keep root away from the
# node's kernel, such as Kata or gVisor.
fullRootRuntimeClasses: []

# Make sandboxes request as much ephemeral storage as their limit. GKE Autopilot requires this.
reserveDisk: false

# Let OpenShift choose the user of the server, the gateway, the snapshot store and egress proxies, and let sandboxes run
# under the SCC `nonroot-v2`.
openShift: false

# Allow every authenticated user to read the ConfigMaps with the probe results and the issuer of session tokens. If false, only
# ServiceAccounts may read them. Some GKE clusters refuse any binding to the group `system:authenticated`.
bindAuthenticated: true

# Additional ports on which the server, the gateway and the snapshot store may reach the Kubernetes API server,
# besides 443, 6443, 8443 and 16443.
apiServerPorts: []

# The names of admission webhooks that the server should skip, such as those that only the control plane can reach.
ignoredWebhooks: []

monitoring:
  # Create ServiceMonitors. This requires the Prometheus operator.
  serviceMonitor: false
  # Create a PrometheusRule with the alerts. This requires the Prometheus operator.
  alerts: false
  # Create a ConfigMap with the Grafana dashboard.
  dashboard: false
  # Additional labels for these objects, for a Prometheus that selects them by label.
  labels: {}
  # The ServiceAccount of Prometheus, as `NAMESPACE/NAME`. It is granted access to the server's metrics.
  serviceAccount: ""
  # Have the gateway [log each command, code and file operation](../operate/monitoring.md#who-ran-what) with its caller.
  # A command line can contain a secret.
  callLog: false
  # Have the server write its own [audit log](../operate/monitoring.md#logs-and-audit), which names the gateway's callers.
  auditLog: false

# Additional flags for the server, such as `--max-waiters=300`.
extraArgs: []

# The snapshot store keeps the archives of [snapshots](../use/snapshots.md), on a volume or in S3. The limits on
# snapshots are flags of the server, such as `--snapshot-max-size=2Gi`: put them in `extraArgs`.
snapshots:
  # Install the snapshot store. If null, it is installed unless `etcd.external` is true and neither `className` nor
  # `s3.bucket` is set. Turning it off keeps its volume.
  enabled: null
  # The volume's StorageClass. If empty, it is `storage.className`, or else the cluster's default. Kubernetes does not
  # allow it to change.
  className: ""
  # The volume's size. You can raise it later if the StorageClass allows expansion.
  size: 20Gi
  s3:
    # An existing bucket in which to keep the archives, instead of a volume. Setting it later keeps the volume, but does
    # not copy its archives.
    bucket: ""
    # The URL of the S3 service, such as `https://s3.eu-west-1.amazonaws.com`. The store's NetworkPolicy allows its port.
    endpoint: ""
    # The bucket's region. If empty, it is detected.
    region: ""
    # A folder in the bucket.
    prefix: ""
    # A Secret in `sandbox-system` with `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. Leave it empty only if the pod
    # gets a web identity, as by `serviceAccountAnnotations`.
    credentialsSecret: ""
    # A ConfigMap in `sandbox-system` with `ca.crt`, if a private CA has issued the endpoint's certificate.
    caConfigMap: ""
    # If the endpoint is a Service whose pods listen on another port, that port. The NetworkPolicy must allow it too.
    podPort: null
  # The number of store replicas. More than one needs S3.
  replicas: 1
  # Annotations for the store's ServiceAccount, such as `eks.amazonaws.com/role-arn`.
  serviceAccountAnnotations: {}
  # Additional flags for the store, such as `--max-transfers=32`.
  extraArgs: []
  # The store's requests and limits, which are merged into the defaults.
  resources: {}
  # The node selector of the store's pods. If empty, it is the server's.
  nodeSelector: {}
  # The tolerations of the store's pods. If empty, they are the server's.
  tolerations: []
  # The PriorityClass of the store's pods.
  priorityClassName: ""
  # Additional labels for the store's pods.
  podLabels: {}
  # Additional annotations for the store's pods.
  podAnnotations: {}

# The gateway serves sandboxes to MCP clients and to the Python and TypeScript packages at one URL. It never runs in the host's
# network.
gateway:
  # Install the gateway.
  enabled: true
  # The number of gateway replicas.
  replicas: 2
  # A Secret in `sandbox-system` with `tls.crt` and `tls.key`. If set, port 8080 serves HTTPS instead of HTTP.
  tlsSecret: ""
  # Additional flags for the gateway, such as `--max-calls=2000`.
  extraArgs: []
  # The gateway's requests and limits, which are merged into the defaults.
  resources: {}
  # The node selector of the gateway's pods.
  nodeSelector: {}
  # The tolerations of the gateway's pods.
  tolerations: []
  # The PriorityClass of the gateway's pods.
  priorityClassName: ""
  # Additional labels for the gateway's pods.
  podLabels: {}
  # Additional annotations for the gateway's pods.
  podAnnotations: {}
  service:
    # Annotations for the gateway's Service. They override those for `gateway.ingress.controller`.
    annotations: {}
  previews:
    # The domain for previews, such as `previews.example.net`. They are served at `PORT-ID.DOMAIN`. Use a separate registrable domain,
    # because a preview's scripts can set cookies for it. `*.DOMAIN` is added to the Ingress or the HTTPRoute. It is
    # also the `E2B_DOMAIN` for E2B's SDKs.
    domain: ""
    # A Secret in `sandbox-system` with the certificate for `*.DOMAIN`, for the Ingress. Browsers need TLS to open previews.
    tlsSecret: ""
  ingress:
    # Create an Ingress, so that programs outside the cluster can reach the gateway.
    enabled: false
    # The gateway's host name, such as `sandboxes.example.com`. With `gateway.previews.domain`, it and `tlsSecret` may
    # be empty, because the gateway is also at `api.DOMAIN`.
    host: ""
    # The kind of ingress controller: `nginx` (ingress-nginx), `traefik`, `gke` or `alb`. The chart then adds the settings that it
    # needs for large files and long streams. If empty, it adds none. See [Access](../operate/access.md).
    controller: ""
    # The IngressClass. If empty, the cluster's default is used.
    className: ""
    # A Secret in `sandbox-system` with the host's certificate. Callers send tokens, so leave it empty only if the load balancer has its
    # own certificate.
    tlsSecret: ""
    # Annotations for the Ingress. They override those for `controller`.
    annotations: {}
  httpRoute:
    # Create a Gateway API HTTPRoute, as an alternative to the Ingress.
    enabled: false
    # The Gateways to attach to, such as `[{name: public, namespace: gateways, sectionName: https}]`. The HTTPRoute requires at least
    # one.
    parentRefs: []
    # The host names of the HTTPRoute.
    hostnames: []
    # The timeout for one request. `0s` disables it, because a command may run for an hour. Set it to `""` if your Gateway
    # implementation does not support timeouts.
    timeout: 0s
    # Annotations for the HTTPRoute.
    annotations: {}
