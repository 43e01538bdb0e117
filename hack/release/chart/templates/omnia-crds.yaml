{{- /*
The CRDs are hooks, so they do not belong to the release: no upgrade, rollback or removal touches them, even if Omnia has replaced them since.
The folder crds/ would not do, because Helm 4 applies it over CRDs that exist.
*/}}
{{- if and .Values.crds (not (join " " .Capabilities.APIVersions | contains "omnia.altairalabs.ai/")) }}
  {{- /* Helm never deletes a CRD that is a hook. Other tools that run hooks may, and the default policy deletes a hook before each run. */}}
  {{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-delete-policy" "hook-failed" }}
  {{- range .Files.Get "omnia-crds.yaml" | splitList "\n---\n" }}
---
{{ merge (fromYaml .) (dict "metadata" (dict "annotations" $hook)) | toYaml }}
  {{- end }}
{{- end }}
