---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: agentruntimes.omnia.altairalabs.ai
spec:
  group: omnia.altairalabs.ai
  names:
    kind: AgentRuntime
    listKind: AgentRuntimeList
    plural: agentruntimes
    singular: agentruntime
  scope: Namespaced
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: AgentRuntime is an agent's runtime. A sandbox belongs to one.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: AgentRuntimeSpec is what the sandbox server reads of an AgentRuntime.
            properties:
              podOverrides:
                description: podOverrides changes the runtime's pods.
                properties:
                  serviceAccountName:
                    description: serviceAccountName is the ServiceAccount of the runtime's
                      pods.
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
              sandbox:
                description: sandbox has the limits and timeouts of the runtime's
                  sandboxes.
                properties:
                  connections:
                    description: connections binds a Connection to each role that
                      the runtime's sandboxes offer.
                    items:
                      description: ConnectionBinding binds a Connection to a role.
                      properties:
                        connection:
                          description: connection is the Connection's name.
                          type: string
                        role:
                          description: role is the class's role.
                          type: string
                      required:
                      - connection
                      - role
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - role
                    x-kubernetes-list-type: map
                  enabled:
                    description: enabled allows the runtime to have sandboxes. Default
                      false.
                    type: boolean
                  idleTimeout:
                    description: idleTimeout is after how long without use a claim
                      is deleted. Default 30m.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration in the units h, m and s, such as
                        30m; write a day as 24h
                      rule: self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')
                  maxConcurrent:
                    description: maxConcurrent is how many claims of the runtime may
                      be admitted at once. Default 10.
                    format: int32
                    minimum: 0
                    type: integer
                  maxPerSession:
                    description: maxPerSession is how many live claims one session
                      may have. Default 3.
                    format: int32
                    minimum: 0
                    type: integer
                  mountReleaseGrace:
                    description: mountReleaseGrace is releaseGrace for a claim that
                      mounts a project or the session workspace. Default 5m.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration in the units h, m and s, such as
                        30m; write a day as 24h
                      rule: self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')
                  releaseGrace:
                    description: releaseGrace is how long after the end of its conversation
                      a claim is deleted. Default 2m.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration in the units h, m and s, such as
                        30m; write a day as 24h
                      rule: self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')
                type: object
              serviceGroup:
                description: serviceGroup names the services of its Workspace that
                  the runtime uses. Default "default".
                type: string
              toolRegistryRef:
                description: toolRegistryRef names the runtime's ToolRegistry, in
                  the same namespace; another namespace is refused.
                properties:
                  name:
                    description: name is the ToolRegistry's name.
                    type: string
                  namespace:
                    description: namespace, where set, must be the runtime's own.
                    type: string
                required:
                - name
                type: object
            type: object
            x-kubernetes-preserve-unknown-fields: true
        type: object
    served: true
    storage: true
