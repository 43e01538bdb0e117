{{- /* Only the port 8080 is exposed, because the metrics at 8081 need no token. */}}
{{- define "omnia-sandboxes.routeMetadata" -}}
metadata:
  name: sandbox-gateway
  namespace: sandbox-system
  labels:
    app.kubernetes.io/name: sandbox-gateway
    app.kubernetes.io/part-of: omnia-sandboxes
  {{- with .annotations }}
  annotations: {{ toJson . }}
  {{- end }}
{{- end }}
{{- $previews := .Values.gateway.previews | default dict }}
{{- $wildcard := list }}
{{- with $previews.domain }}
  {{- $wildcard = list (printf "*.%s" .) }}
{{- end }}
{{- $ingress := .Values.gateway.ingress | default dict }}
{{- if $ingress.enabled }}
  {{- $annotations := include "omnia-sandboxes.annotations" (dict "root" $ "object" "ingress") | fromJson }}
  {{- $className := $ingress.className }}
  {{- if eq (toString $ingress.controller) "gke" }}
    {{- /* GKE ignores ingressClassName, and reads the class from an annotation. */}}
    {{- $annotations = merge $annotations (dict "kubernetes.io/ingress.class" ($className | default "gce")) }}
    {{- $className = "" }}
---
apiVersion: cloud.google.com/v1
kind: BackendConfig
{{ include "omnia-sandboxes.routeMetadata" dict }}
spec:
  # This limits a whole response, by default to 30 seconds. A day is the most that Google recommends.
  timeoutSec: 86400
  {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
{{ include "omnia-sandboxes.routeMetadata" (dict "annotations" $annotations) }}
spec:
  {{- with $className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if or $ingress.tlsSecret $previews.tlsSecret }}
  tls:
    {{- with $ingress.tlsSecret }}
    - {secretName: {{ quote . }}, hosts: [{{ quote $ingress.host }}]}
    {{- end }}
    {{- with $previews.tlsSecret }}
    - {secretName: {{ quote . }}, hosts: {{ toJson $wildcard }}}
    {{- end }}
  {{- end }}
  rules:
    {{- range compact (prepend $wildcard $ingress.host) }}
    - host: {{ quote . }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: sandbox-gateway, port: {number: 8080}}
    {{- end }}
{{- end }}
{{- $route := .Values.gateway.httpRoute | default dict }}
{{- if $route.enabled }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
{{ include "omnia-sandboxes.routeMetadata" $route }}
spec:
  parentRefs: {{ toJson $route.parentRefs }}
  {{- with $route.hostnames }}
  hostnames: {{ toJson (concat . $wildcard) }}
  {{- end }}
  rules:
    - backendRefs:
        - {name: sandbox-gateway, port: 8080}
      {{- with $route.timeout }}
      timeouts: {request: {{ quote . }}}
      {{- end }}
{{- end }}
