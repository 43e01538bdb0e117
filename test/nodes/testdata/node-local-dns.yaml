# An imitation of NodeLocal DNSCache: each node answers at the same address of its own, which no pod selector matches.
apiVersion: v1
kind: ConfigMap
metadata: {name: node-local-dns, namespace: kube-system}
data:
  Corefile: |
    cluster.local {
      bind 10.243.2.53
      kubernetes
    }
    example.com {
      bind 10.243.2.53
      template IN A {
        answer "{{.Name}} 30 IN A 203.0.113.10"
      }
      template IN ANY {
        rcode NOERROR
      }
    }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: node-local-dns, namespace: kube-system}
spec:
  selector:
    matchLabels: {k8s-app: node-local-dns}
  template:
    metadata:
      labels: {k8s-app: node-local-dns}
    spec:
      serviceAccountName: coredns
      hostNetwork: true
      nodeSelector: {sandbox.omnia/node: real}
      securityContext: {runAsUser: 0}
      initContainers:
        - name: address
          image: sandbox.omnia/busybox:dev
          restartPolicy: Always
          command: [sh, -c, "trap 'ip address del 10.243.2.53/32 dev lo; exit' TERM; ip address add 10.243.2.53/32 dev lo; sleep 1d & wait"]
          startupProbe:
            exec: {command: [sh, -c, "ip address show lo | grep -q 10.243.2.53"]}
            periodSeconds: 1
            failureThreshold: 30
          securityContext:
            capabilities: {add: [NET_ADMIN]}
      containers:
        - name: coredns
          image: omnia.local/coredns:1
          args: [-conf, /etc/coredns/Corefile]
          readinessProbe:
            tcpSocket: {host: 10.243.2.53, port: 53}
            periodSeconds: 1
          volumeMounts:
            - {name: config, mountPath: /etc/coredns}
      volumes:
        - name: config
          configMap: {name: node-local-dns}
