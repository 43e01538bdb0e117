# With these defaults the chart installs exactly install.yaml.

images:
  server: "@SERVER_IMAGE@"
  gateway: "@GATEWAY_IMAGE@"
  # The pods of sandboxes and of egress proxies pull these images, in their own namespaces.
  tools: "@TOOLS_IMAGE@"
  egress: "@EGRESS_IMAGE@"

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
