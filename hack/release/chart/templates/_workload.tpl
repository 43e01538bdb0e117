{{/* Sets .values in .spec, which is the spec of the server's StatefulSet or Deployment. */}}
{{- define "omnia-sandboxes.workload" }}
  {{- $pod := .spec.template.spec }}
  {{- $server := first $pod.containers }}
  {{- $_ := set .spec "replicas" (.values.replicas | default .spec.replicas) }}
  {{- $_ = set $server "image" .values.images.server }}
  {{- $_ = set .spec.template.metadata.annotations "sandbox.omnia/tools-image" .values.images.tools }}
  {{- $_ = set .spec.template.metadata.annotations "sandbox.omnia/egress-image" .values.images.egress }}
  {{- include "omnia-sandboxes.pod" (dict "template" .spec.template "values" .values "own" .values "prefix" "") }}

  {{- $port := int .values.securePort }}
  {{- $args := list }}
  {{- range $server.args }}
    {{- $args = append $args (hasPrefix "--secure-port=" . | ternary (printf "--secure-port=%d" $port) .) }}
  {{- end }}
  {{- if kindIs "slice" .values.mountRoles }}
    {{- /* An empty list gives the flag too, because the server has a role without it. */}}
    {{- $args = append $args (printf "--sandbox-mount-roles=%s" (toJson .values.mountRoles)) }}
  {{- end }}
  {{- range .values.podEndpointCIDRs }}
    {{- $args = append $args (printf "--pod-endpoint-cidr=%s" .) }}
  {{- end }}
  {{- range .values.imagePullSecrets }}
    {{- $args = append $args (printf "--image-pull-secret=%s" .name) }}
  {{- end }}
  {{- range $key, $value := (.values.allPods).labels }}
    {{- $args = append $args (printf "--pod-label=%s=%s" $key $value) }}
  {{- end }}
  {{- range $key, $value := (.values.allPods).annotations }}
    {{- /* The kubelet would expand $(NAME). */}}
    {{- $args = append $args (printf "--pod-annotation=%s=%s" $key (replace "$" "$$" $value)) }}
  {{- end }}
  {{- with .values.classPodKeys }}
    {{- $args = append $args (printf "--class-pod-keys=%s" (join "," .)) }}
  {{- end }}
  {{- if ne (.values.userNamespaces | default "Auto") "Auto" }}
    {{- $args = append $args (printf "--user-namespaces=%s" .values.userNamespaces) }}
  {{- end }}
  {{- with .values.fullRootRuntimeClasses }}
    {{- $args = append $args (printf "--full-root-runtime-classes=%s" (join "," .)) }}
  {{- end }}
  {{- if .values.reserveDisk }}
    {{- $args = append $args "--reserve-disk" }}
  {{- end }}
  {{- if .values.openShift }}
    {{- $args = append $args "--egress-any-user" }}
  {{- end }}
  {{- range .values.ignoredWebhooks }}
    {{- $args = append $args (printf "--ignore-webhook=%s" .) }}
  {{- end }}
  {{- with (.values.gateway.previews).domain }}
    {{- $args = append $args (printf "--preview-domain=%s" .) }}
  {{- end }}
  {{- if (.values.monitoring).auditLog }}
    {{- $args = concat $args (list "--audit-policy-file=/audit/policy.yaml" "--audit-log-path=-") }}
    {{- $_ = set $server "volumeMounts" (append $server.volumeMounts (dict "name" "audit" "mountPath" "/audit" "readOnly" true)) }}
    {{- $_ = set $pod "volumes" (append $pod.volumes (dict "name" "audit" "configMap" (dict "name" "sandbox-apiserver-audit"))) }}
  {{- end }}
  {{- $_ = set $server "args" (concat $args .values.extraArgs) }}
  {{- $_ = set (first $server.ports) "containerPort" $port }}
  {{- if lt $port 1024 }}
    {{- /* The server is not root. The restricted Pod Security Standard allows this sysctl. */}}
    {{- $_ = set $pod.securityContext "sysctls" (list (dict "name" "net.ipv4.ip_unprivileged_port_start" "value" (toString $port))) }}
  {{- end }}

  {{- if .values.hostNetwork }}
    {{- $_ = set $pod "hostNetwork" true }}
    {{- $_ = set $pod "dnsPolicy" "ClusterFirstWithHostNet" }}
    {{- with .spec.strategy }}
      {{- /* Where every node has a replica, a further pod would wait for a free port for ever. */}}
      {{- $_ = set . "rollingUpdate" (dict "maxSurge" 0 "maxUnavailable" 1) }}
    {{- end }}
  {{- end }}

  {{- range .spec.volumeClaimTemplates }}
    {{- $_ = set .spec.resources.requests "storage" $.values.storage.size }}
    {{- if $.values.storage.className }}
      {{- $_ = set .spec "storageClassName" $.values.storage.className }}
    {{- end }}
  {{- end }}
  {{- range $server.env }}
    {{- if eq .name "ETCD_SERVERS" }}
      {{- $_ = set .valueFrom.configMapKeyRef "name" $.values.etcd.configMap }}
    {{- end }}
  {{- end }}
  {{- range $pod.volumes }}
    {{- if eq .name "etcd-client" }}
      {{- $_ = set .secret "secretName" $.values.etcd.clientSecret }}
    {{- end }}
  {{- end }}
{{- end }}
