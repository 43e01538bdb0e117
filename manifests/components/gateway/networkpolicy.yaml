apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: sandbox-gateway
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-gateway
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: sandbox-gateway
  policyTypes: [Ingress, Egress]
  ingress:
    # Callers show a token at the first port. The second serves probes and metrics.
    - ports:
        - {port: 8080}
        - {port: 8081}
  egress:
    # The Kubernetes API server. No label selects it, so these ports are open to every address: narrow the rule with ipBlock.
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
