# In namespaces with the label test-policy, pods need a label.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: test-team}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {test-policy: "on"}}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  validations:
    - {expression: "object.metadata.?labels.team.hasValue()", message: every pod needs the label team}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: test-team}
spec: {policyName: test-team, validationActions: [Deny]}
---
# Like GKE's Warden, in namespaces with the label test-webhook. Only the server calls it, at the loopback address of its own pod.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: test-warden}
webhooks:
  - name: warden.example.com
    clientConfig: {url: "https://localhost:5443/webhook"}
    namespaceSelector: {matchLabels: {test-webhook: "on"}}
    rules:
      - {apiGroups: [sandbox.omnia], apiVersions: ["*"], operations: [CREATE], resources: [sandboxclaims], scope: Namespaced}
    admissionReviewVersions: [v1]
    sideEffects: None
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: test-broken}
provisioner: kubernetes.io/missing
---
# Like the storage of kind and k3s, it refuses ReadWriteMany.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: test-local}
provisioner: sandbox.omnia/hostpath
volumeBindingMode: WaitForFirstConsumer
