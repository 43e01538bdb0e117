{{- $monitoring := .Values.monitoring | default dict }}
{{- range $value := list "serviceMonitor" "alerts" "dashboard" }}
  {{- if get $monitoring $value }}
    {{- range $.Files.Get (printf "%s.yaml" (lower $value)) | splitList "\n---\n" }}
      {{- $object := fromYaml . }}
      {{- $_ := mergeOverwrite $object.metadata.labels ($monitoring.labels | default dict) }}
---
{{ toYaml $object }}
    {{- end }}
  {{- end }}
{{- end }}
{{- with $monitoring.serviceAccount }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: omnia-sandboxes:metrics-reader
  labels:
    app.kubernetes.io/part-of: omnia-sandboxes
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "omnia-sandboxes:metrics-reader"}
subjects:
  - {kind: ServiceAccount, namespace: {{ dir . | quote }}, name: {{ base . | quote }}}
{{- end }}
