# The node reports support, but fails to create any pod with a user namespace: the kernel refuses this sysctl there, because the group is not mapped.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: test-no-user-namespaces}
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  matchConditions:
    - {name: own-users, expression: "!object.spec.?hostUsers.orValue(true)"}
  reinvocationPolicy: Never
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: '[JSONPatch{op: "replace", path: "/spec/securityContext/sysctls/0/value", value: "0 2147483647"}]'
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: test-no-user-namespaces}
spec: {policyName: test-no-user-namespaces}
