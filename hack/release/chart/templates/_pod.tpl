{{/*
Sets what the pods of all workloads have in common in .template. .own are the values of this workload, and .prefix is their path.
After `helm upgrade --reuse-values`, values that the earlier release lacked are nil.
*/}}
{{- define "omnia-sandboxes.pod" }}
  {{- $pod := .template.spec }}
  {{- $_ := "" }}
  {{- range $field := list "labels" "annotations" }}
    {{- $have := get $.template.metadata $field }}
    {{- $value := printf "pod%s" (title $field) }}
    {{- $added := merge (dict) (index $.own $value | default dict) (get ($.values.allPods | default dict) $field | default dict) }}
    {{- range $key, $text := $added }}
      {{- if hasKey $have $key }}
        {{- fail (printf "the chart sets %s itself: leave it out of %s%s and allPods.%s" $key $.prefix $value $field) }}
      {{- end }}
      {{- $_ = set $have $key $text }}
    {{- end }}
  {{- end }}
  {{- range $field := list "nodeSelector" "tolerations" "priorityClassName" }}
    {{- with index $.own $field }}
      {{- $_ = set $pod $field . }}
    {{- end }}
  {{- end }}
  {{- with .values.imagePullSecrets }}
    {{- $_ = set $pod "imagePullSecrets" . }}
  {{- end }}
  {{- if .values.openShift }}
    {{- $_ = set $pod "securityContext" (omit $pod.securityContext "runAsUser" "runAsGroup" "fsGroup") }}
  {{- end }}

  {{- $container := first $pod.containers }}
  {{- $_ = mergeOverwrite $container.resources (.own.resources | default dict) }}
  {{- range $kind, $quantities := $container.resources }}
    {{- if not (regexMatch "^[1-9][0-9]*(\\.[0-9]+)?[MG]i?$" (toString $quantities.memory)) }}
      {{- fail (printf "%sresources.%s.memory is %v: write a size such as 512Mi or 2Gi" $.prefix $kind $quantities.memory) }}
    {{- end }}
  {{- end }}
  {{- /* Go gets the same share of the limit as by default: 900 MiB of each GiB. */}}
  {{- $limit := $container.resources.limits.memory }}
  {{- $unit := regexFind "[MG]i?" $limit }}
  {{- $bytes := mulf (trimSuffix $unit $limit) (get (dict "M" 1000000 "G" 1000000000 "Mi" 1048576 "Gi" 1073741824) $unit) }}
  {{- range $container.env }}
    {{- if eq .name "GOMEMLIMIT" }}
      {{- $_ = set . "value" (printf "%dMiB" (div (mul $bytes 900) 1073741824)) }}
    {{- end }}
  {{- end }}
{{- end }}
