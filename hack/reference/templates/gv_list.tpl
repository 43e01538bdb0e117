{{- define "gvList" -}}
{{- range . -}}
{{ template "intro" . }}

## Kinds
{{ range .SortedTypes }}
{{- if not .References }}
{{- template "type" . }}
{{- end }}
{{- end }}
## Types
{{ range .SortedTypes }}
{{- if .References }}
{{- template "type" . }}
{{- end }}
{{- end }}
## Words

The constants that clients compare against, with their names in Go.

{{ template "wordsIndex" }}

{{ template "words" }}
{{ end -}}
{{- end -}}
