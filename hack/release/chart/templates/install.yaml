{{- /* The objects of the release's install.yaml or install-ha.yaml, with the values set in them. */}}
{{- include "omnia-sandboxes.validate" . }}
{{- $wanted := dict "ClusterRoleBinding/omnia-sandboxes:acquire" .Values.acquireForServiceAccounts "ClusterRoleBinding/omnia-sandboxes:egress" .Values.egressInAllNamespaces }}
{{- $_ := set $wanted "PersistentVolumeClaim/sandbox-snapshot-store" (empty ((.Values.snapshots).s3).bucket) }}
{{- $parts := dict "sandbox-gateway" .Values.gateway.enabled "sandbox-snapshot-store" (include "omnia-sandboxes.hasSnapshotStore" .Values) }}
{{- range .Files.Get (empty .Values.etcd.external | ternary "install.yaml" "install-ha.yaml") | splitList "\n---\n" }}
  {{- $object := fromYaml . }}
  {{- $id := printf "%s/%s" $object.kind $object.metadata.name }}
  {{- $part := dig "labels" "app.kubernetes.io/name" "" $object.metadata }}
  {{- if eq $id "StatefulSet/sandbox-apiserver" "Deployment/sandbox-apiserver" }}
    {{- include "omnia-sandboxes.workload" (dict "spec" $object.spec "values" $.Values) }}
  {{- else if eq $id "Deployment/sandbox-gateway" }}
    {{- include "omnia-sandboxes.gateway" (dict "spec" $object.spec "values" $.Values) }}
  {{- else if eq $part "sandbox-snapshot-store" }}
    {{- include "omnia-sandboxes.snapshotStore" (dict "object" $object "values" $.Values) }}
  {{- else if eq $id "Service/sandbox-gateway" }}
    {{- with include "omnia-sandboxes.annotations" (dict "root" $ "object" "service") | fromJson }}
      {{- $_ := set $object.metadata "annotations" . }}
    {{- end }}
  {{- else if and (eq $id "ValidatingAdmissionPolicy/omnia-sandboxes") $.Values.fullRootRuntimeClasses }}
    {{- range $object.spec.variables }}
      {{- if eq .name "fullRootRuntimeClasses" }}
        {{- $_ := set . "expression" (toJson $.Values.fullRootRuntimeClasses) }}
      {{- end }}
    {{- end }}
  {{- else if eq $id "NetworkPolicy/sandbox-apiserver" }}
    {{- $_ := set (index $object.spec.ingress 0 "ports" 0) "port" $.Values.securePort }}
  {{- else if eq $id "NetworkPolicy/sandbox-apiserver-etcd" }}
    {{- $_ := set (index $object.spec.egress 0 "ports" 0) "port" $.Values.etcd.port }}
  {{- else if and (eq $id "RoleBinding/omnia-sandboxes:network-reader") (eq (toString $.Values.bindAuthenticated) "false") }}
    {{- $_ := set (first $object.subjects) "name" "system:serviceaccounts" }}
  {{- else if and (eq $id "Namespace/sandbox-system") $.Values.hostNetwork }}
    {{- $_ := set $object.metadata.labels "pod-security.kubernetes.io/enforce" "privileged" }}
  {{- else if and (eq $id "ResourceQuota/critical-pods") (ge (int $.Values.replicas) (int $object.spec.hard.pods)) }}
    {{- fail (printf "the namespace's quota allows %s pods, and an upgrade needs one of them: set fewer replicas" $object.spec.hard.pods) }}
  {{- end }}
  {{- if eq $id "NetworkPolicy/sandbox-apiserver" "NetworkPolicy/sandbox-gateway" "NetworkPolicy/sandbox-snapshot-store" }}
    {{- $rule := first $object.spec.egress }}
    {{- range $.Values.apiServerPorts }}
      {{- $_ := set $rule "ports" (append $rule.ports (dict "port" .)) }}
    {{- end }}
  {{- end }}
  {{- if and (dig $id true $wanted) (dig $part true $parts) }}
---
{{ toYaml $object }}
  {{- end }}
{{- end }}
{{- if .Values.agentSessions }}
---
{{ .Files.Get "agent-sessions.yaml" }}
{{- end }}
{{- if (.Values.monitoring).auditLog }}
---
{{ .Files.Get "audit-log.yaml" }}
{{- end }}
{{- if .Values.openShift }}
---
{{ .Files.Get "openshift.yaml" }}
{{- end }}
