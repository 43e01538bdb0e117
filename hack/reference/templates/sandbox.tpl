{{- define "apiVersion" }}sandbox.omnia/v1alpha1{{ end -}}

{{- define "intro" -}}
<!-- Generated from apis/sandbox/v1alpha1 by hack/update-docs.sh. Do not edit: run `make generate`. -->

# API reference: {{ .GroupVersionString }}

This page describes every kind, field and reason of the `sandbox.omnia` API group. For how they fit together, see [Concepts](concepts.md).
The rest of the reference is on these pages:

- [Omnia's kinds](reference-omnia.md): AgentRuntime, ToolRegistry and Workspace
- [MCP tools](reference-tools.md): what an agent can call in a sandbox
- [Plugin](reference-plugin.md): the commands and flags of `kubectl sandbox`
- [Helm chart](reference-chart.md): the chart's values

The Default column shows what the server fills in when you omit a field. If it shows two values, the description says which applies. Any other
omitted field stays unset in the stored object, and its description says what that means.

The server writes `status`, and ignores it in requests other than those to the `status` subresource. Times are in
RFC 3339 format, most with microseconds. Durations are written like `15m`, and quantities like `500Mi`.

## Index

The server stores these kinds. Labels, annotations, finalizers, conditions and reasons are listed under [Words](#words).

{{ template "kinds" . }}

### Subresources

Paths are relative to `/apis/{{ .GroupVersionString }}/namespaces/{namespace}/`. In an RBAC rule, leave out the name, as in
`sandboxclaims/acquire`. The body of an action such as acquire, touch or release is not stored. Its description says when `{name}` may be `-`.

| Path | Verb (HTTP method) | Request body |
| --- | --- | --- |
{{ template "subresources" }}

### Field selectors

A list or a watch of any kind can select by `metadata.name` and `metadata.namespace`. These kinds support more fields:

| Kind | Fields |
| --- | --- |
{{ template "selectors" }}
{{- end -}}
