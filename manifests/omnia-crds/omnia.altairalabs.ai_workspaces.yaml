---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: workspaces.omnia.altairalabs.ai
spec:
  group: omnia.altairalabs.ai
  names:
    kind: Workspace
    listKind: WorkspaceList
    plural: workspaces
    shortNames:
    - ws
    singular: workspace
  scope: Cluster
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Workspace owns one namespace.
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
            description: WorkspaceSpec is what the sandbox server reads of a Workspace.
            properties:
              directGrants:
                description: directGrants give single users their roles.
                items:
                  description: DirectGrant gives one user a role.
                  properties:
                    expires:
                      description: expires is when the grant ends.
                      format: date-time
                      type: string
                    role:
                      description: role is the user's role.
                      enum:
                      - viewer
                      - editor
                      - owner
                      type: string
                    user:
                      description: user is the user's name.
                      type: string
                  required:
                  - role
                  - user
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                type: array
              namespace:
                description: namespace is the namespace that the Workspace owns.
                properties:
                  name:
                    description: name is the namespace's name.
                    type: string
                required:
                - name
                type: object
                x-kubernetes-preserve-unknown-fields: true
              roleBindings:
                description: roleBindings give groups their roles.
                items:
                  description: RoleBinding gives groups a role.
                  properties:
                    groups:
                      description: groups are the groups' names.
                      items:
                        type: string
                      type: array
                    role:
                      description: role is their role.
                      enum:
                      - viewer
                      - editor
                      - owner
                      type: string
                  required:
                  - role
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                type: array
              runtime:
                description: runtime holds defaults for the namespace's runtimes.
                properties:
                  serviceAccountName:
                    description: serviceAccountName is the ServiceAccount of runtimes
                      that name none themselves.
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
              sandboxMountRoles:
                description: sandboxMountRoles replace the server's mount roles of
                  the same names, and add others.
                items:
                  description: MountRole says which directory a declared mount binds,
                    and who may declare it.
                  properties:
                    minRole:
                      description: minRole is the least role that a user needs. Default
                        editor.
                      enum:
                      - viewer
                      - editor
                      - owner
                      type: string
                    mustExist:
                      description: mustExist refuses a directory that is missing,
                        which is otherwise created. Default true.
                      type: boolean
                    name:
                      description: name is a DNS label other than scratch and session.
                      type: string
                    path:
                      description: path is relative to the workspace's content. Exactly
                        one segment is {id}, and at most one is {user}.
                      type: string
                  required:
                  - name
                  - path
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              storage:
                description: storage describes the volume of the Workspace's content.
                properties:
                  accessModes:
                    description: accessModes are those of the PersistentVolumeClaim.
                      Default ReadWriteMany.
                    items:
                      type: string
                    type: array
                  enabled:
                    description: enabled is true by default.
                    type: boolean
                  size:
                    description: size is a quantity. Default 10Gi.
                    type: string
                  storageClass:
                    description: 'storageClass is that of the PersistentVolumeClaim.
                      Default: the server''s --workspace-storage-class, or else the
                      cluster''s.'
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
            required:
            - namespace
            type: object
            x-kubernetes-preserve-unknown-fields: true
          status:
            description: WorkspaceStatus is what the sandbox server reads of a Workspace's
              status.
            properties:
              services:
                description: services are the Workspace's service groups.
                items:
                  description: ServiceGroup says where the services of a group are.
                  properties:
                    name:
                      description: name is what an AgentRuntime's serviceGroup names.
                      type: string
                    sessionURL:
                      description: sessionURL is the URL of its session-api.
                      type: string
                  required:
                  - name
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                type: array
            type: object
            x-kubernetes-preserve-unknown-fields: true
        type: object
    served: true
    storage: true
    subresources:
      status: {}
