{{/* Refuses values that do not go together. values.schema.json checks each value by itself. */}}
{{- define "omnia-sandboxes.validate" }}
  {{- if eq .Release.Namespace "sandbox-system" }}
    {{- fail "the chart creates and deletes the namespace sandbox-system, so Helm cannot keep the release there: use another, such as --namespace omnia-sandboxes --create-namespace" }}
  {{- end }}
  {{- include "omnia-sandboxes.validateSnapshots" .Values }}
  {{- with .Values }}
    {{- if .etcd.external }}
      {{- if or .storage.className (ne .storage.size "5Gi") }}
        {{- fail "storage is for the embedded etcd: leave it out with etcd.external=true" }}
      {{- end }}
    {{- else if gt (int .replicas) 1 }}
      {{- fail "the embedded etcd allows only one replica: leave replicas out, or set etcd.external=true" }}
    {{- else if or (ne .etcd.configMap "sandbox-etcd") (ne .etcd.clientSecret "sandbox-etcd-client") (ne (int .etcd.port) 2379) }}
      {{- fail "etcd.configMap, etcd.clientSecret and etcd.port are for an external etcd: set etcd.external=true" }}
    {{- end }}
    {{- if and .hostNetwork (lt (int .securePort) 1024) }}
      {{- fail "with hostNetwork only root may use a port below 1024: choose a higher securePort" }}
    {{- end }}
    {{- if and .hostNetwork (eq (int .securePort) 10250) }}
      {{- fail "with hostNetwork the port 10250 belongs to the kubelet: choose another securePort" }}
    {{- end }}
    {{- if and .hostNetwork .agentSessions (not .podEndpointCIDRs) }}
      {{- fail "with hostNetwork an agent's NetworkPolicy cannot name the server's pods: set podEndpointCIDRs to the addresses of their nodes" }}
    {{- end }}
    {{- if and .hostNetwork .openShift }}
      {{- fail "OpenShift's restricted SCC allows no hostNetwork, and its control plane reaches pods without it: leave hostNetwork out" }}
    {{- end }}
    {{- if and (or (.gateway.ingress).enabled (.gateway.httpRoute).enabled) (not .gateway.enabled) }}
      {{- fail "gateway.ingress and gateway.httpRoute lead to the gateway: set gateway.enabled=true" }}
    {{- end }}
    {{- $onlyWildcard := and (.gateway.previews).domain (not (.gateway.ingress).tlsSecret) }}
    {{- if and (.gateway.ingress).enabled (not .gateway.ingress.host) (not $onlyWildcard) }}
      {{- fail "gateway.ingress.host is empty: set it to the gateway's name, such as sandboxes.example.com" }}
    {{- end }}
    {{- if and (.gateway.httpRoute).enabled (not .gateway.httpRoute.parentRefs) }}
      {{- fail "gateway.httpRoute.parentRefs is empty: name a Gateway, as in [{name: public, namespace: gateways}]" }}
    {{- end }}
    {{- if and (.gateway.previews).tlsSecret (not (and .gateway.previews.domain (.gateway.ingress).enabled)) }}
      {{- fail "gateway.previews.tlsSecret is for the Ingress of previews: set gateway.previews.domain and gateway.ingress.enabled=true" }}
    {{- end }}
    {{- with (.monitoring).serviceAccount }}
      {{- if not (regexMatch "^[-a-z0-9]+/[-.a-z0-9]+$" .) }}
        {{- fail (printf "monitoring.serviceAccount is %q: write NAMESPACE/NAME" .) }}
      {{- end }}
    {{- end }}
    {{- /* The server would refuse these flags, and an upgrade would take the API down. */}}
    {{- $labels := (.allPods).labels | default dict }}
    {{- $annotations := (.allPods).annotations | default dict }}
    {{- $reserved := list "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/managed-by" "omnia.altairalabs.ai/component"
      "sidecar.istio.io/inject" "istio.io/dataplane-mode" "linkerd.io/inject" "cluster-autoscaler.kubernetes.io/safe-to-evict" "karpenter.sh/do-not-disrupt" }}
    {{- range concat (keys $labels $annotations) (.classPodKeys | default list) }}
      {{- if or (has . $reserved) (regexMatch "^([^/]*\\.)?sandbox\\.omnia(/|$)" .) }}
        {{- fail (printf "the key %s is reserved for the server: leave it out of allPods and classPodKeys" .) }}
      {{- else if not (regexMatch "^([-.a-z0-9]+/\\*|([-.a-z0-9]+/)?[[:alnum:]]([-.\\w]{0,61}[[:alnum:]])?)$" .) }}
        {{- fail (printf "allPods or classPodKeys has the key %q: write one such as example.com/team" .) }}
      {{- end }}
    {{- end }}
    {{- if gt (add (len (toJson $labels)) (len (toJson $annotations))) 1900 }}
      {{- fail "allPods.labels and allPods.annotations may have 1,900 bytes together: shorten them" }}
    {{- end }}
    {{- range .mountRoles }}
      {{- if eq .name "scratch" "session" }}
        {{- fail (printf "the mount role %s is built in: leave it out of mountRoles" .name) }}
      {{- end }}
    {{- end }}
    {{- range .gateway.extraArgs }}
      {{- $flag := splitList "=" . | first }}
      {{- if eq $flag "--tls-cert-file" "--tls-key-file" }}
        {{- fail (printf "gateway.extraArgs must not have %s: use the value gateway.tlsSecret" $flag) }}
      {{- else if eq $flag "--addr" "--status-addr" }}
        {{- fail (printf "gateway.extraArgs must not have %s: the gateway's ports are fixed" $flag) }}
      {{- end }}
    {{- end }}
    {{- range .extraArgs }}
      {{- $flag := splitList "=" . | first }}
      {{- with get (dict "--secure-port" "securePort" "--tools-image" "images.tools" "--egress-image" "images.egress" "--etcd-servers" "etcd.external" "--sandbox-mount-roles" "mountRoles") $flag }}
        {{- fail (printf "extraArgs must not have %s: use the value %s" $flag .) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
