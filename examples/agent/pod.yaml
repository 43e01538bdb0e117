# The smallest agent: it acquires a sandbox, runs a command in it, and releases it. In a namespace in which kubectl sandbox init --apply has run:
#
#   kubectl apply -f pod.yaml
#   kubectl wait --for=jsonpath='{.status.phase}'=Succeeded --timeout=5m pod/example-agent
#   kubectl logs example-agent
apiVersion: v1
kind: Pod
metadata:
  name: example-agent
  # A sandbox's NetworkPolicy lets in only pods of its namespace that have all four labels. Omnia puts them on its agents.
  labels:
    app.kubernetes.io/name: omnia-agent
    app.kubernetes.io/instance: my-agent # the AgentRuntime
    app.kubernetes.io/managed-by: omnia-operator
    omnia.altairalabs.ai/component: agent
spec:
  # The AgentRuntime's own ServiceAccount. It needs no Role.
  serviceAccountName: my-agent-facade
  # Each sandbox has a Service. With variables for thousands of them, no program could start.
  enableServiceLinks: false
  restartPolicy: Never
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: agent
      image: curlimages/curl:8.11.1
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      command:
        - /bin/sh
        - -ec
        - |
          cd /var/run/secrets/kubernetes.io/serviceaccount
          claims="https://${KUBERNETES_PORT#tcp://}/apis/sandbox.omnia/v1alpha1/namespaces/$(cat namespace)/sandboxclaims"
          api() { curl -sS --fail-with-body --cacert ca.crt --oauth2-bearer "$(cat token)" --json "{\"spec\": {$2}}" "$claims/-/$1?pretty=false"; }
          session='"agentRuntime": "my-agent", "sessionID": "example"'

          # One acquire waits for up to 25 seconds. Asking again gives the same sandbox.
          until [ -n "$address" ]; do
            answer=$(api acquire "$session"', "handle": "shell/default"') || { echo "$answer"; exit 1; }
            address=$(echo "$answer" | sed -n 's/.*"mcp":"\([^"]*\)".*/\1/p')
            [ -n "$address" ] || { echo "$answer"; sleep 1; }
          done

          # The network takes a moment to learn of a new sandbox. The command itself is sent only once.
          curl -sf -o /dev/null --connect-timeout 1 --retry 30 --retry-delay 1 --retry-all-errors "http://$address/healthz"
          curl -sS --fail-with-body "http://$address/mcp" -H 'Accept: application/json, text/event-stream' --json \
            '{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "run_command", "arguments": {"command": "uname -s"}}}'

          api release "$session" >/dev/null
