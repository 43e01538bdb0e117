apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: sandbox-snapshot-store
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-snapshot-store
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: sandbox-snapshot-store
  policyTypes: [Ingress, Egress]
  ingress:
    # Orders, which also need the server's token. If the server runs in the host's network, remove the selector.
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: sandbox-apiserver}
      ports:
        - {port: 8080}
    # Probes and metrics.
    - ports:
        - {port: 8081}
  egress:
    # The Kubernetes API server, and S3 over HTTPS. These ports are open to every address: narrow the rule with ipBlock.
    - ports:
        - {port: 443}
        - {port: 6443}
        - {port: 8443} # minikube
        - {port: 16443} # MicroK8s
    # The cluster's DNS, which may be an address of the node.
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
    # Sandboxes, at whatever port they serve.
    - to:
        - namespaceSelector: {}
          podSelector:
            matchExpressions:
              - {key: sandbox.omnia/uid, operator: Exists}
