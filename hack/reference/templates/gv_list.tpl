{{- /* One section for each type. api.go distributes the sections over the pages. */ -}}
{{- define "gvList" -}}
{{- range . }}{{ range .SortedTypes }}{{ template "type" . }}{{ end }}{{ end -}}
{{- end -}}
