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
        description: Workspace configures the storage, the mount roles and the users'
          roles of one namespace.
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
            description: spec configures the Workspace.
            properties:
              directGrants:
                description: directGrants assign roles to individual users.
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
                description: roleBindings assign roles to groups.
                items:
                  description: RoleBinding gives groups a role.
                  properties:
                    groups:
                      description: groups are the groups' names.
                      items:
                        type: string
                      type: array
                    role:
                      description: role is the role that the groups get.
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
                      that do not name their own.
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
              sandboxMountRoles:
                description: sandboxMountRoles are added to the server's mount roles.
                  A role replaces the server's role of the same name.
                items:
                  description: MountRole maps a declared mount to a directory, and
                    defines who may declare it.
                  properties:
                    minRole:
                      description: minRole is the minimum Workspace role that a user
                        needs. Defaults to editor.
                      enum:
                      - viewer
                      - editor
                      - owner
                      type: string
                    mustExist:
                      description: mustExist makes a missing directory an error. If
                        false, the directory is created. Defaults to true.
                      type: boolean
                    name:
                      description: name is a DNS label other than scratch and session.
                      type: string
                    path:
                      description: |-
                        path is a template for the directory, relative to the workspace's content. Exactly one segment must be {id}, and at most one
                        may be {user}.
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
                description: storage describes the volume that holds the Workspace's
                  content.
                properties:
                  accessModes:
                    description: accessModes are the access modes of the PersistentVolumeClaim.
                      Defaults to ReadWriteMany.
                    items:
                      type: string
                    type: array
                  enabled:
                    description: enabled gives the Workspace a volume. Defaults to
                      true.
                    type: boolean
                  size:
                    description: size is the size of the volume, as a quantity. Defaults
                      to 10Gi.
                    type: string
                  storageClass:
                    description: |-
                      storageClass is the StorageClass of the PersistentVolumeClaim. Defaults to the server's --workspace-storage-class, or to the
                      cluster's default if that is unset.
                    type: string
                type: object
                x-kubernetes-preserve-unknown-fields: true
            required:
            - namespace
            type: object
            x-kubernetes-preserve-unknown-fields: true
          status:
            description: status is the observed state of the Workspace.
            properties:
              services:
                description: services are the Workspace's service groups.
                items:
                  description: ServiceGroup has the addresses of a group of Omnia's
                    services.
                  properties:
                    name:
                      description: name is the group's name, which an AgentRuntime's
                        serviceGroup refers to.
                      type: string
                    sessionURL:
                      description: sessionURL is the URL of the group's session-api.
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
