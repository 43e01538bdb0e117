# What a server needs in its host cluster before it starts: a namespace, an identity, that identity's permissions and their limits, a
# place of its own in the API server's Priority and Fairness, and the roles by which people see claims.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - serviceaccount.yaml
  - rbac-apiserver.yaml
  - rbac-controller.yaml
  - rbac-egress.yaml
  - rbac-servingcert.yaml
  - rbac-store.yaml
  - rbac-people.yaml
  - rbac-sessions.yaml
  - admission-policy.yaml
  - serving-cert.yaml
  - flowcontrol.yaml
