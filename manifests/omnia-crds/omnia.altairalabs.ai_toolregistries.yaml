---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: toolregistries.omnia.altairalabs.ai
spec:
  group: omnia.altairalabs.ai
  names:
    kind: ToolRegistry
    listKind: ToolRegistryList
    plural: toolregistries
    shortNames:
    - tr
    singular: toolregistry
  scope: Namespaced
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: ToolRegistry declares the tools of a runtime, and the sandboxes
          that serve them.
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
            description: spec declares the sandboxes and the handlers.
            properties:
              handlers:
                description: handlers are the backends that serve the registry's tools.
                items:
                  description: RegistryHandler is one handler of a ToolRegistry. Its
                    other fields, such as type and mcpConfig, are preserved.
                  properties:
                    name:
                      description: name is the handler's name.
                      type: string
                    sandbox:
                      description: sandbox is the sandbox that serves the handler.
                        It is unset for a handler that does not run in a sandbox.
                      properties:
                        name:
                          description: name is the name of one of spec.sandboxes.
                          type: string
                        port:
                          description: port is the name of one of the ports of the
                            sandbox's class. It may be left out if the class has only
                            one.
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                  required:
                  - name
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              sandboxes:
                description: sandboxes are the sandboxes that the runtime can acquire.
                  The first part of a handle names one of them.
                items:
                  description: RegistrySandbox is one sandbox of a ToolRegistry.
                  properties:
                    classRef:
                      description: classRef names the class of the sandbox.
                      properties:
                        kind:
                          description: kind is SandboxClass (the default) or ClusterSandboxClass.
                          enum:
                          - SandboxClass
                          - ClusterSandboxClass
                          type: string
                        name:
                          description: name is the class's name.
                          type: string
                      required:
                      - name
                      type: object
                    connections:
                      description: connections are the default bindings for roles
                        that the AgentRuntime does not bind.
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
                    maxInstances:
                      description: maxInstances is how many instances of this sandbox
                        one session may have. Defaults to 1, and is always 1 with
                        targetPath.
                      format: int32
                      minimum: 1
                      type: integer
                    name:
                      description: name is the sandbox's name, a DNS label. It is
                        the first part of a handle.
                      type: string
                    targetPath:
                      description: targetPath is the project directory that the sandbox's
                        changes are promoted into.
                      type: string
                    workspace:
                      description: workspace, if set to "session", mounts the session's
                        shared directory.
                      type: string
                  required:
                  - classRef
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
            type: object
            x-kubernetes-preserve-unknown-fields: true
          status:
            description: status is the observed state of the registry.
            properties:
              conditions:
                description: conditions are the registry's conditions. The sandbox
                  server writes only SandboxesValid.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
            type: object
            x-kubernetes-preserve-unknown-fields: true
        type: object
    served: true
    storage: true
    subresources:
      status: {}
