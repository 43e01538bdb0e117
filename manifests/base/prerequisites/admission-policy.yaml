# Holds the server's own account to the objects of sandboxes, agent sessions and egress proxies, as the server builds them. Its ClusterRole lets it write pods in every namespace: without
# this policy, whoever had its token could run anything anywhere. If a webhook of the cluster adds something to sandboxes' pods that is refused here, such
# as a sidecar with a token, exempt pods with the label sandbox.omnia/uid from it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: omnia-sandboxes
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [CREATE, UPDATE, DELETE], resources: [pods, services, persistentvolumeclaims, secrets]}
      - {apiGroups: [""], apiVersions: ["*"], operations: [UPDATE], resources: [pods/resize]}
      - {apiGroups: [discovery.k8s.io], apiVersions: ["*"], operations: [CREATE, UPDATE, DELETE], resources: [endpointslices]}
      - {apiGroups: [networking.k8s.io], apiVersions: ["*"], operations: [CREATE, UPDATE, DELETE], resources: [networkpolicies]}
      - {apiGroups: [apps], apiVersions: ["*"], operations: [CREATE, UPDATE, DELETE], resources: [deployments]}
      - {apiGroups: [policy], apiVersions: ["*"], operations: [CREATE, UPDATE, DELETE], resources: [poddisruptionbudgets]}
  matchConditions:
    - name: by-the-server
      expression: request.userInfo.username == 'system:serviceaccount:sandbox-system:sandbox-apiserver'
  variables:
    - name: before # dyn, because the fields differ between the resources
      expression: "request.operation == 'CREATE' ? dyn(object) : dyn(oldObject)"
    - name: written
      expression: "request.operation == 'DELETE' ? '' : request.resource.resource"
    - name: resize
      expression: request.?subResource.orValue('') == 'resize'
    - name: runs # a resize cannot change what the rules with this variable check
      expression: variables.written in ['pods', 'deployments'] && !variables.resize
    - name: spec # of the pod, if it runs one
      expression: "variables.written == 'deployments' ? dyn(object).spec.template.spec : dyn(object).spec"
    - name: name
      expression: variables.before.metadata.name
    - name: itself # the label that the pods of a proxy and of a probe have
      expression: "{'sandbox.omnia/uid': variables.name}"
    - name: proxy
      expression: variables.name.matches('^egress-[a-z2-7]{13}$')
    - name: probe # without the label by which it would pass for a replica of the server
      expression: >-
        request.namespace == 'sandbox-system' && variables.written in ['pods', 'networkpolicies']
        && variables.name in ['sandbox-policy-probe', 'sandbox-dns-probe', 'sandbox-userns-probe', 'sandbox-volume-probe']
        && dyn(object).metadata.?labels[?'app.kubernetes.io/name'].orValue('') in ['', 'sandbox-probe']
    - name: containers
      expression: variables.spec.containers + variables.spec.?initContainers.orValue([])
    - name: service
      expression: dyn(object).metadata.?labels[?'kubernetes.io/service-name'].orValue('')
    - name: volume
      expression: "'workspace-' + request.namespace + '-content'"
    - name: hasWorkspace
      expression: variables.spec.?volumes.orValue([]).exists(v, v.?persistentVolumeClaim.claimName.orValue('') == variables.volume)
    - name: secret
      expression: request.resource.resource == 'secrets'
    - name: agent # not by its label, which others can remove
      expression: >-
        variables.written == 'pods' && variables.name.matches('-[a-z2-7]{13}-[0-9]+$')
        && variables.spec.restartPolicy == 'Never' && variables.spec.containers.exists(c, c.name == 'agent')
    - name: signsIn # a sandbox that fetches a browser session, or an enrolment
      expression: >-
        variables.written == 'pods' && variables.spec.containers.all(c, !c.?volumeMounts.orValue([]).exists(m, m.name == 'identity'))
    - name: sandbox # of a pod
      expression: variables.name.substring(0, variables.name.lastIndexOf('-'))
    - name: reusable
      expression: >-
        variables.before.spec.containers.size() == 1
        && variables.before.spec.containers[0].?command.orValue([]).exists(arg, arg.startsWith('--reuse='))
    - name: mutable # the fields of a pod's spec
      expression: >-
        variables.agent ? ['schedulingGates', 'activeDeadlineSeconds']
        : variables.reusable && variables.spec.?securityContext.runAsUser.orValue(1) == 0 ? ['containers'] : []
    - name: fullRootRuntimeClasses # the same as the server's --full-root-runtime-classes
      expression: "[]"
    - name: mayHaveFullRoot # a pod that runs already can still get annotations after its namespace has lost the label
      expression: >-
        variables.written == 'pods'
        && (request.operation != 'CREATE' || namespaceObject.metadata.?labels[?'sandbox.omnia/full-root'].orValue('') == 'allowed')
        && (!variables.spec.?hostUsers.orValue(true) || variables.spec.?runtimeClassName.orValue('') in variables.fullRootRuntimeClasses)
        && !variables.hasWorkspace
    - name: mayHaveDataVolumes # as with full root, a pod that runs already does not need the label
      expression: >-
        variables.written == 'pods' && !variables.agent
        && (request.operation != 'CREATE' || namespaceObject.metadata.?labels[?'sandbox.omnia/volumes'].orValue('') == 'allowed')
  validations:
    - expression: >-
        !variables.secret || request.namespace != 'sandbox-system'
        || request.operation == 'CREATE' && variables.name == 'sandbox-keys' && variables.before.type == 'Opaque'
        || request.operation == 'UPDATE' && variables.name in ['sandbox-keys', 'sandbox-apiserver-cert']
      message: in sandbox-system, the only Secrets that the server may write are sandbox-keys and sandbox-apiserver-cert
      reason: Forbidden
    # Kubernetes would fill a Secret of another type with a ServiceAccount's token.
    - expression: >-
        !variables.secret || request.namespace == 'sandbox-system'
        || request.namespace != 'kube-system' && variables.name.matches('-[a-z2-7]{13}-omnia-(token|input)$') && variables.before.type == 'Opaque'
        && (variables.before.metadata.?labels[?'app.kubernetes.io/managed-by'].orValue('') == 'sandbox-apiserver'
          || variables.before.metadata.?ownerReferences.orValue([]).exists(o, o.kind == 'AgentSession' && o.apiVersion.startsWith('sandbox.omnia/')))
      message: this is no agent session's Secret
      reason: Forbidden
    - expression: "variables.written in ['', 'secrets'] || variables.probe || !(request.namespace in ['kube-system', 'sandbox-system'])"
      message: there are no sandboxes in kube-system and sandbox-system
      reason: Forbidden
    # It restores one of the two labels, and deletes a pod that has lost both.
    - expression: >-
        variables.written == 'persistentvolumeclaims' || variables.secret
        || variables.before.metadata.?labels[?'sandbox.omnia/uid'].hasValue()
        || variables.before.metadata.?labels[?'app.kubernetes.io/managed-by'].orValue('') == 'sandbox-apiserver'
        || variables.before.metadata.?ownerReferences.orValue([]).exists(o, o.kind == 'Sandbox' && o.apiVersion.startsWith('sandbox.omnia/'))
      message: this is no sandbox's object
      reason: Forbidden
    # Kubernetes itself sees to it that gates are only removed, a deadline only gets shorter, and a container changes
    # only its image.
    - expression: >-
        variables.written != 'pods' || request.operation == 'CREATE' || variables.resize || variables.spec == variables.before.spec
        || [variables.spec, variables.before.spec].all(spec, spec.all(field, field in variables.mutable
          || variables.spec[?field] == variables.before.spec[?field]))
      message: >-
        the spec of a sandbox's pod may not be changed, except for an agent's scheduling gate and deadline, and the
        image of a reusable pod with root
      reason: Forbidden
    # Kubernetes itself sees to it that a resize changes only resources and their resizePolicy.
    - expression: >-
        !variables.resize
        || variables.reusable && variables.spec.?resources == variables.before.spec.?resources
        && variables.spec.?initContainers == variables.before.spec.?initContainers
        && variables.spec.?volumes == variables.before.spec.?volumes
        && variables.before.spec.containers.all(old, variables.spec.containers.all(c,
          c.?resizePolicy == old.?resizePolicy && c.resources.?limits == old.resources.?limits
          && c.resources.requests.all(name,
            !quantity(c.resources.requests[name]).isGreaterThan(quantity(old.resources.requests[?name].orValue('0'))))))
      message: the server may resize only a reusable sandbox's pod, and only by lowering its requests
      reason: Forbidden
    # A probe and a hook are sent by the node.
    - expression: >-
        !variables.runs
        || !variables.spec.?hostNetwork.orValue(false) && !variables.spec.?hostPID.orValue(false) && !variables.spec.?hostIPC.orValue(false)
        && variables.containers.all(c, c.?ports.orValue([]).all(p, p.?hostPort.orValue(0) == 0)
          && !has(c.lifecycle) && !has(c.livenessProbe)
          && !c.?readinessProbe.httpGet.host.hasValue() && !c.?readinessProbe.tcpSocket.host.hasValue()
          && (!has(c.startupProbe) || has(c.startupProbe.httpGet) && !has(c.startupProbe.httpGet.host)))
      message: a sandbox's pod may not use the network, the processes or the ports of its node
      reason: Forbidden
    - expression: >-
        !variables.runs || variables.written == 'pods' && request.operation != 'CREATE'
        || !has(variables.spec.nodeName) && !variables.spec.?priorityClassName.orValue('').startsWith('system-')
      message: a sandbox's pod may not choose its node, nor have a priority of the system
      reason: Forbidden
    # On a mapped volume, root would write files that belong to the node's root.
    - expression: >-
        !variables.runs || variables.spec.?securityContext.runAsNonRoot.orValue(false) || variables.mayHaveFullRoot
        || variables.written == 'pods' && !variables.spec.?hostUsers.orValue(true) && !variables.hasWorkspace
      message: a sandbox's pod may have no privileges, and may run as root only in a user namespace of its own and without the workspace volume
      reason: Forbidden
    - expression: >-
        !variables.runs
        || variables.spec.?securityContext.seccompProfile.type.orValue('') == 'RuntimeDefault'
        && variables.containers.all(c, !c.?securityContext.privileged.orValue(false)
          && c.?securityContext.runAsNonRoot.orValue(true)
          && c.?securityContext.seccompProfile.type.orValue('RuntimeDefault') == 'RuntimeDefault'
          && c.?securityContext.procMount.orValue('Default') == 'Default'
          && c.?securityContext.capabilities.drop.orValue([]).exists(d, d == 'ALL'))
      message: a sandbox's pod may have no privileges
      reason: Forbidden
    - expression: >-
        !variables.runs
        || variables.containers.all(c,
          !c.?securityContext.allowPrivilegeEscalation.orValue(true) && c.?securityContext.capabilities.add.orValue([]).size() == 0
          || variables.mayHaveFullRoot && c.name == 'sandbox' && c.?securityContext.capabilities.add.orValue([]).all(added, added in [
            'AUDIT_WRITE', 'CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL', 'NET_BIND_SERVICE', 'SETFCAP', 'SETGID', 'SETPCAP',
            'SETUID', 'SYS_CHROOT']))
      message: >-
        a sandbox's pod may have no privileges, except those of full root in a user namespace of its own, in a namespace with the label
        sandbox.omnia/full-root=allowed
      reason: Forbidden
    - expression: >-
        !variables.runs
        || variables.spec.?serviceAccountName.orValue('default') == 'default'
        && !variables.spec.?automountServiceAccountToken.orValue(true)
        && variables.spec.?volumes.orValue([]).all(v, variables.written == 'deployments' || variables.agent && has(v.projected)
          || variables.signsIn && v.name == 'identity' && has(v.projected)
            && v.projected.sources.all(s, has(s.downwardAPI) || s.?serviceAccountToken.audience.orValue('') == 'omnia-sandboxes')
          || has(v.emptyDir) || has(v.image) || has(v.downwardAPI) || v.?persistentVolumeClaim.claimName.orValue('') == variables.volume
          || has(v.persistentVolumeClaim) && variables.mayHaveDataVolumes)
        && variables.containers.all(c, !has(c.envFrom) && c.?env.orValue([]).all(e, variables.agent || !has(e.valueFrom) || has(e.valueFrom.fieldRef)))
      message: >-
        a sandbox's pod may have no token, Secret or ConfigMap, and only emptyDir volumes, images and its own metadata beside its namespace's workspace volume;
        other PersistentVolumeClaims need a namespace with the label sandbox.omnia/volumes=allowed;
        its init container may have a token that the Kubernetes API refuses
      reason: Forbidden
    - expression: >-
        !variables.agent
        || variables.spec.?volumes.orValue([]).all(v, !has(v.projected) || v.projected.sources.all(s, has(s.downwardAPI)
          || s.?secret.name.orValue('') in [variables.sandbox + '-omnia-token', variables.sandbox + '-omnia-input']
          || s.?serviceAccountToken.audience.orValue('') == 'omnia-sandboxes'))
        && variables.containers.all(c, c.?env.orValue([]).all(e, !has(e.valueFrom) || has(e.valueFrom.fieldRef)
          || e.valueFrom.?secretKeyRef.name.orValue('') == variables.sandbox + '-omnia-input'))
      message: an agent's pod may have only the two Secrets of its own session, and a token that the Kubernetes API refuses
      reason: Forbidden
    - expression: >-
        !(variables.written in ['deployments', 'poddisruptionbudgets'])
        || variables.proxy && dyn(object).spec.?selector.matchLabels.orValue({}) == variables.itself
      message: the server may write only the Deployment and the PodDisruptionBudget of an egress proxy, which select only its pods
      reason: Forbidden
    - expression: >-
        variables.written != 'deployments'
        || variables.spec.?volumes.orValue([]).all(v, has(v.projected) && (v.projected.?sources.orValue(null) == null
          || v.projected.sources.all(s, has(s.secret) || has(s.downwardAPI) || s.?serviceAccountToken.audience.orValue('') == 'omnia-sandboxes')))
      message: an egress proxy may mount only Secrets, and a token that the Kubernetes API refuses
      reason: Forbidden
    - expression: >-
        variables.written != 'persistentvolumeclaims'
        || dyn(object).metadata.name == variables.volume
        && !has(variables.spec.volumeName) && !has(variables.spec.selector) && !has(variables.spec.dataSource) && !has(variables.spec.dataSourceRef)
      message: the only volume that the server may create is its namespace's workspace volume, and that is new and empty
      reason: Forbidden
    # An egress proxy has a Service of its own name, and a numbered one for each host with plain TCP.
    - expression: >-
        variables.written != 'services'
        || variables.spec.type == 'ClusterIP' && variables.spec.?externalIPs.orValue([]).size() == 0
        && (variables.spec.?selector.orValue({}).size() == 0
          || variables.name.matches('^egress-[a-z2-7]{13}(-[0-9]{1,2})?$')
          && variables.spec.selector == {'sandbox.omnia/uid': variables.name.substring(0, 20)})
      message: a sandbox's Service may have no selector, and no address outside of the cluster
      reason: Forbidden
    - expression: >-
        variables.written != 'endpointslices'
        || variables.service.matches('-[a-z2-7]{13}$') && dyn(object).metadata.name.startsWith(variables.service + '-')
      message: an EndpointSlice of a sandbox must belong to its Service
      reason: Forbidden
    - expression: variables.written != 'networkpolicies' || variables.spec.?podSelector.matchLabels[?'sandbox.omnia/uid'].hasValue()
      message: a sandbox's NetworkPolicy may select only its pod
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: omnia-sandboxes
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
spec:
  policyName: omnia-sandboxes
  validationActions: [Deny]
