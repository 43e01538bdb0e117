{{/*
Returns "true" if the values ask for the snapshot store, and otherwise nothing. With an external etcd the cluster may have
no volumes. After `helm upgrade --reuse-values` from a release without snapshots, the server's image has no store.
*/}}
{{- define "omnia-sandboxes.hasSnapshotStore" }}
  {{- $own := .snapshots | default dict }}
  {{- if kindIs "bool" $own.enabled }}
    {{- ternary "true" "" $own.enabled }}
  {{- else if or ($own.s3).bucket $own.className (and $own (not .etcd.external)) }}
    {{- "true" }}
  {{- end }}
{{- end }}

{{/* Sets .values in .object, which is one of the snapshot store's objects. */}}
{{- define "omnia-sandboxes.snapshotStore" }}
  {{- $own := .values.snapshots | default dict }}
  {{- $spec := .object.spec }}
  {{- $_ := "" }}
  {{- if eq .object.kind "Deployment" }}
    {{- include "omnia-sandboxes.snapshotWorkload" (dict "spec" $spec "values" .values "own" $own) }}
  {{- else if eq .object.kind "PersistentVolumeClaim" }}
    {{- with $own.size }}
      {{- $_ = set $spec.resources.requests "storage" . }}
    {{- end }}
    {{- with $own.className | default .values.storage.className }}
      {{- $_ = set $spec "storageClassName" . }}
    {{- end }}
  {{- else if and (eq .object.kind "ServiceAccount") $own.serviceAccountAnnotations }}
    {{- $_ = set .object.metadata "annotations" $own.serviceAccountAnnotations }}
  {{- else if eq .object.kind "NetworkPolicy" }}
    {{- if .values.hostNetwork }}
      {{- $_ = unset (first $spec.ingress) "from" }}
    {{- end }}
    {{- if ($own.s3).bucket }}
      {{- $url := urlParse $own.s3.endpoint }}
      {{- $port := regexFind ":[0-9]+$" $url.host | trimPrefix ":" | default (eq $url.scheme "http" | ternary "80" "443") }}
      {{- $ports := list (dict "port" (atoi $port)) }}
      {{- with $own.s3.podPort }}
        {{- $ports = append $ports (dict "port" .) }}
      {{- end }}
      {{- $_ = set $spec "egress" (append $spec.egress (dict "ports" $ports)) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Sets .values in .spec, which is the spec of the snapshot store's Deployment. .own are the values below snapshots. */}}
{{- define "omnia-sandboxes.snapshotWorkload" }}
  {{- $pod := .spec.template.spec }}
  {{- $store := first $pod.containers }}
  {{- $_ := set $store "image" .values.images.server }}
  {{- $_ = set .spec "replicas" (.own.replicas | default 1) }}
  {{- /* Where the server needs these to find a node, the store does too. */}}
  {{- $own := deepCopy .own }}
  {{- range $field := list "nodeSelector" "tolerations" }}
    {{- $_ = set $own $field (get $own $field | default (get $.values $field)) }}
  {{- end }}
  {{- include "omnia-sandboxes.pod" (dict "template" .spec.template "values" .values "own" $own "prefix" "snapshots.") }}

  {{- $args := $store.args }}
  {{- if ($own.s3).bucket }}
    {{- $args = list (first $args) }}
    {{- range $field := list "endpoint" "bucket" "region" "prefix" }}
      {{- with get $own.s3 $field }}
        {{- $args = append $args (printf "--s3-%s=%s" $field .) }}
      {{- end }}
    {{- end }}
    {{- with $own.s3.credentialsSecret }}
      {{- $_ = set $store "envFrom" (list (dict "secretRef" (dict "name" .))) }}
    {{- end }}
    {{- $_ = unset $store "volumeMounts" }}
    {{- $_ = unset $pod "volumes" }}
    {{- with $own.s3.caConfigMap }}
      {{- $_ = set $store "env" (append $store.env (dict "name" "SSL_CERT_FILE" "value" "/s3-ca/ca.crt")) }}
      {{- $_ = set $store "volumeMounts" (list (dict "name" "s3-ca" "mountPath" "/s3-ca")) }}
      {{- $_ = set $pod "volumes" (list (dict "name" "s3-ca" "configMap" (dict "name" .))) }}
    {{- end }}
    {{- $_ = set .spec.strategy "type" "RollingUpdate" }}
  {{- end }}
  {{- $_ = set $store "args" (concat $args ($own.extraArgs | default list)) }}
{{- end }}

{{/* Refuses values below snapshots that do not go together. */}}
{{- define "omnia-sandboxes.validateSnapshots" }}
  {{- $own := .snapshots | default dict }}
  {{- $s3 := $own.s3 | default dict }}
  {{- if not $s3.bucket }}
    {{- if values $s3 | compact }}
      {{- fail "snapshots.s3.bucket is empty: name a bucket, or leave snapshots.s3 out" }}
    {{- else if gt (int $own.replicas) 1 }}
      {{- fail "only one snapshot store may use a volume: leave snapshots.replicas out, or set snapshots.s3" }}
    {{- end }}
  {{- else if not $s3.endpoint }}
    {{- fail "snapshots.s3.endpoint is empty: set it to a URL such as https://s3.eu-west-1.amazonaws.com" }}
  {{- end }}
  {{- range $own.extraArgs }}
    {{- $flag := splitList "=" . | first }}
    {{- if or (eq $flag "--addr" "--status-addr" "--dir") (hasPrefix "--s3-" $flag) }}
      {{- fail (printf "snapshots.extraArgs must not have %s: the store's ports and folder are fixed, and snapshots.s3 sets S3" $flag) }}
    {{- end }}
  {{- end }}
{{- end }}
