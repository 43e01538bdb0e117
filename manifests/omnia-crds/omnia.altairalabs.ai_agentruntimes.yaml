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
  - additionalPrinterColumns:
    - jsonPath: .spec.sandbox.enabled
      name: Enabled
      type: boolean
    - jsonPath: .spec.sandbox.maxConcurrent
      name: Max-Concurrent
      type: integer
    - jsonPath: .spec.sandbox.maxPerSession
      name: Max-Per-Session
      type: integer
    - jsonPath: .spec.sandbox.idleTimeout
      name: Idle-Timeout
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: AgentRuntime represents an agent that uses sandboxes, and sets
          their limits and timeouts. A sandbox belongs to one runtime.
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
            description: spec configures the runtime.
            properties:
              podOverrides:
                description: podOverrides customises the runtime's pods.
                properties:
                  serviceAccountName:
                    description: serviceAccountName is the ServiceAccount of the runtime's
                      pods.
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
              sandbox:
                description: sandbox enables sandboxes for the runtime, and sets their
                  limits and timeouts.
                properties:
                  connections:
                    description: connections bind Connections to the roles that the
                      classes of the runtime's sandboxes offer.
                    items:
                      description: ConnectionBinding binds a Connection to a role.
                      properties:
                        connection:
                          description: connection is the Connection's name.
                          type: string
                        role:
                          description: role is a role in the class's spec.connections.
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
                    description: enabled allows the runtime to have sandboxes. Defaults
                      to false.
                    type: boolean
                  idleTimeout:
                    default: 30m
                    description: idleTimeout is how long a claim may go unused before
                      it is deleted. Defaults to 30m.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration in the units h, m and s, such as
                        30m; write a day as 24h
                      rule: self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')
                  maxConcurrent:
                    default: 10
                    description: maxConcurrent is how many claims of the runtime may
                      be admitted at once. Defaults to 10.
                    format: int32
                    minimum: 0
                    type: integer
                  maxPerSession:
                    default: 3
                    description: maxPerSession is how many live claims one session
                      may have. Defaults to 3.
                    format: int32
                    minimum: 0
                    type: integer
                  mountReleaseGrace:
                    description: mountReleaseGrace replaces releaseGrace for a claim
                      that mounts a project or the session's directory. Defaults to
                      5m.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration in the units h, m and s, such as
                        30m; write a day as 24h
                      rule: self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')
                  releaseGrace:
                    description: releaseGrace is how long a claim is kept after it
                      has been released. Defaults to 2m.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration in the units h, m and s, such as
                        30m; write a day as 24h
                      rule: self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')
                type: object
              serviceGroup:
                description: serviceGroup names the service group of the Workspace
                  that the runtime uses. Defaults to "default".
                type: string
              toolRegistryRef:
                description: toolRegistryRef names the runtime's ToolRegistry, which
                  must be in the same namespace.
                properties:
                  name:
                    description: name is the ToolRegistry's name.
                    type: string
                  namespace:
                    description: namespace, if set, must be the runtime's own namespace.
                    type: string
                required:
                - name
                type: object
            type: object
            x-kubernetes-preserve-unknown-fields: true
        type: object
    served: true
    storage: true
    subresources: {}
