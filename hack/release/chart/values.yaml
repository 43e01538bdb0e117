# With these defaults the chart installs exactly install.yaml.

images:
  server: "@SERVER_IMAGE@"
  gateway: "@GATEWAY_IMAGE@"
  # The pods of sandboxes and of egress proxies pull these images, in their own namespaces.
  tools: "@TOOLS_IMAGE@"
  egress: "@EGRESS_IMAGE@"

# Secrets for a private registry, as in [{name: registry}]. All pods get them, so each must exist in sandbox-system and in every namespace with sandboxes.
imagePullSecrets: []

# Set this on a cluster without Omnia: it creates the CRDs of omnia-crds.yaml. The chart never updates or deletes them, and creates none if the
# cluster has any CRD of Omnia. `helm template` cannot see the cluster, so with it this must stay false where Omnia is installed.
crds: false

# Every ServiceAccount may ask for the sandboxes of its own AgentRuntime. If false, bind the ClusterRole omnia-sandboxes:acquire yourself.
acquireForServiceAccounts: true

# The server may run the egress proxies of Connections, which mount Secrets, in every namespace. If false, bind the ClusterRole omnia-sandboxes:egress to
# its ServiceAccount in each namespace that has Connections.
egressInAllNamespaces: true

# Agent sessions may run in every namespace. The server may then read all Secrets and ConfigMaps. If false, bind the ClusterRole omnia-sandboxes:sessions to
# its ServiceAccount in each namespace that has Agents.
agentSessions: false

# The default is 1 with the embedded etcd, which allows no more, and 3 with an external one.
replicas: null

etcd:
  # Use your etcd cluster instead of the embedded etcd, as install-ha.yaml does. Changing this later moves no data.
  external: false
  # The ConfigMap in sandbox-system whose key "servers" has the members' URLs, separated by commas.
  configMap: sandbox-etcd
  # The Secret in sandbox-system with ca.crt, tls.crt and tls.key.
  clientSecret: sandbox-etcd-client
  # The members' port, which the server's NetworkPolicy allows.
  port: 2379

# The volume of the embedded etcd. Kubernetes refuses to change these values after the installation.
storage:
  # If empty, the cluster's default StorageClass is used.
  className: ""
  size: 5Gi

# The port at which the control plane reaches the server. Managed control planes often reach only 443 and 10250.
securePort: 8443

# For a control plane that cannot reach the pods' network. Each replica then needs a node on which securePort, 8083 and 8084 are free. The Pod
# Security level of sandbox-system becomes "privileged", and most network plugins do not apply the server's NetworkPolicy.
hostNetwork: false

# With hostNetwork, agent sessions need the addresses of the nodes on which the server may run, such as [10.0.0.0/24]. An agent's NetworkPolicy cannot name the
# server's pods then, and allows the port 8083 at these addresses.
podEndpointCIDRs: []

# The mount roles that an acquire may declare in every Workspace. [] means none. If null, there is this one:
#   - {name: project, path: "arena/workspaces/{id}/{user}", mustExist: true, minRole: editor}
# The server does not start if two paths overlap, or if one reaches a reserved directory.
mountRoles: null

# The server's pods. resources are merged into the defaults, and Go's memory limit follows limits.memory. The default priority is system-cluster-critical.
resources: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# For every pod: the server, the gateway, sandboxes, egress proxies, workspace pods and probes.
allPods:
  labels: {}
  annotations: {}

# The keys that a class may use in podLabels and podAnnotations, such as example.com/team or example.com/*. List none that a network plugin or a
# webhook acts on.
classPodKeys: []

# Whether sandboxes get a user namespace of their own: Always, Never, or Auto, with which a probe pod decides. A class can override it.
userNamespaces: Auto

# Sandboxes request as much ephemeral storage as they may use. GKE Autopilot needs this.
reserveDisk: false

# Lets OpenShift choose the user of the server, the gateway and egress proxies, and lets sandboxes run under the SCC nonroot-v2.
openShift: false

# Every authenticated user may read the ConfigMaps with the probes' findings and the issuer of session tokens. If false, only ServiceAccounts may.
# Some GKE clusters refuse any binding to the group system:authenticated.
bindAuthenticated: true

# Further ports at which the server and the gateway may reach the Kubernetes API server, besides 443, 6443, 8443 and 16443.
apiServerPorts: []

# The names of admission webhooks that the server does not call, such as those that only the control plane can reach.
ignoredWebhooks: []

monitoring:
  # ServiceMonitors and a PrometheusRule, which need the Prometheus operator, and a ConfigMap for Grafana.
  serviceMonitor: false
  alerts: false
  dashboard: false
  # Added to these objects, for a Prometheus that selects them by label.
  labels: {}
  # The ServiceAccount of Prometheus as NAMESPACE/NAME. It gets the right to read the server's metrics.
  serviceAccount: ""

# Further flags of the server, such as --max-waiters=300.
extraArgs: []

# The gateway gives MCP clients and the Python and TypeScript packages a sandbox at one URL. It never runs in the host's network.
gateway:
  enabled: true
  replicas: 2
  # A Secret in sandbox-system with tls.crt and tls.key. With it, port 8080 serves HTTPS instead of HTTP.
  tlsSecret: ""
  # Further flags of the gateway, such as --max-calls=2000.
  extraArgs: []
  # As for the server.
  resources: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}
  previews:
    # Previews are served at PORT-ID.DOMAIN, such as previews.example.net. Give them a registrable domain of their own, because their scripts can
    # set cookies for it. The Ingress or the HTTPRoute below then also gets *.DOMAIN.
    domain: ""
    # A Secret in sandbox-system with the certificate of *.DOMAIN, for the Ingress. Browsers need TLS.
    tlsSecret: ""
  # Either of these lets programs outside the cluster reach the gateway.
  ingress:
    enabled: false
    host: ""
    className: ""
    # A Secret in sandbox-system with the host's certificate. Leave it empty only if the load balancer has its own, because callers send tokens.
    tlsSecret: ""
    annotations: {}
  httpRoute:
    enabled: false
    # The Gateways to attach to, as in [{name: public, namespace: gateways, sectionName: https}].
    parentRefs: []
    hostnames: []
    # The limit for one request. A command may run for an hour, so there is none. Set "" for an implementation that does not support timeouts.
    timeout: 0s
    annotations: {}
