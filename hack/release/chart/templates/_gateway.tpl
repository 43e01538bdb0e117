{{/* Sets .values in .spec, which is the spec of the gateway's Deployment. */}}
{{- define "omnia-sandboxes.gateway" }}
  {{- $pod := .spec.template.spec }}
  {{- $gateway := first $pod.containers }}
  {{- $args := $gateway.args }}
  {{- $_ := set .spec "replicas" .values.gateway.replicas }}
  {{- $_ = set $gateway "image" .values.images.gateway }}
  {{- include "omnia-sandboxes.pod" (dict "template" .spec.template "values" .values "own" .values.gateway "prefix" "gateway.") }}
  {{- with .values.gateway.tlsSecret }}
    {{- $args = concat $args (list "--tls-cert-file=/tls/tls.crt" "--tls-key-file=/tls/tls.key") }}
    {{- $_ = set $gateway "volumeMounts" (list (dict "name" "tls" "mountPath" "/tls")) }}
    {{- $_ = set $pod "volumes" (list (dict "name" "tls" "secret" (dict "secretName" .))) }}
  {{- end }}
  {{- with (.values.gateway.previews).domain }}
    {{- $args = append $args (printf "--preview-domain=%s" .) }}
  {{- end }}
  {{- if (.values.monitoring).callLog }}
    {{- $args = append $args "--log-calls" }}
  {{- end }}
  {{- $_ = set $gateway "args" (concat $args .values.gateway.extraArgs) }}
{{- end }}

{{/* Returns the annotations of .object (ingress or service) as JSON. The user's override the controller's. */}}
{{- define "omnia-sandboxes.annotations" }}
  {{- $gateway := .root.Values.gateway }}
  {{- $all := dict }}
  {{- if ($gateway.ingress).enabled }}
    {{- $controllers := .root.Files.Get "ingress-controllers.yaml" | fromYaml }}
    {{- $needs := get $controllers ($gateway.ingress.controller | default "") | default dict }}
    {{- $all = get $needs .object | default dict }}
    {{- if $gateway.tlsSecret }}
      {{- $all = merge $all (get $needs (print .object "WithTLS") | default dict) }}
    {{- end }}
  {{- end }}
  {{- range $name, $value := (get $gateway .object | default dict).annotations }}
    {{- $_ := set $all $name $value }}
  {{- end }}
  {{- toJson $all }}
{{- end }}
