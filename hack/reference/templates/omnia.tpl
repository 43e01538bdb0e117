{{- define "apiVersion" }}omnia.altairalabs.ai/v1alpha1{{ end -}}

{{- define "intro" -}}
<!-- Generated from apis/omnia/v1alpha1 by hack/update-docs.sh. Do not edit: run `make generate`. -->

# API reference: {{ .GroupVersionString }}

These kinds belong to Omnia. **This page lists only the fields that Omnia Sandboxes reads.** Omnia defines more; they are preserved and never
changed. On a cluster without Omnia, install the kinds from a release's `omnia-crds.yaml`, or with the chart value `crds`.

Defaults are given in the descriptions. The server applies them when it reads an object, and does not write them back. For the kinds of
Omnia Sandboxes itself, see the [API reference](reference.md).

## Index

{{ template "kinds" . }}
{{- end -}}
