# Lets a Prometheus that the Prometheus operator runs find the metrics of server, gateway and snapshot store. Bind
# omnia-sandboxes:metrics-reader to Prometheus' ServiceAccount as well.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - servicemonitor.yaml
  - gateway.yaml
  - snapshot-store.yaml
