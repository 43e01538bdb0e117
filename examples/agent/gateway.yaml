# An agent that calls its sandbox through the gateway. It needs a token, and no labels. In a namespace in which kubectl sandbox init --apply has run:
#
#   kubectl apply -f gateway.yaml
#   kubectl wait --for=jsonpath='{.status.phase}'=Succeeded --timeout=5m pod/example-gateway-agent
#   kubectl logs example-gateway-agent
apiVersion: v1
kind: Pod
metadata:
  name: example-gateway-agent
spec:
  # The AgentRuntime's own ServiceAccount. It needs no Role, and no token for the Kubernetes API.
  serviceAccountName: my-agent-facade
  automountServiceAccountToken: false
  # Each sandbox has a Service. With variables for thousands of them, no program could start.
  enableServiceLinks: false
  restartPolicy: Never
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile: {type: RuntimeDefault}
  volumes:
    - name: sandbox-token
      projected:
        sources:
          - serviceAccountToken: {audience: sandbox-gateway, path: token}
  containers:
    - name: agent
      image: curlimages/curl:8.11.1
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: sandbox-token, mountPath: /var/run/secrets/sandbox-gateway}
      # The Python and TypeScript packages read the same variables.
      env:
        - {name: OMNIA_SANDBOX_GATEWAY, value: "http://sandbox-gateway.sandbox-system:8080"}
        - {name: OMNIA_SANDBOX_TOKEN_FILE, value: /var/run/secrets/sandbox-gateway/token}
        - name: OMNIA_SANDBOX_NAMESPACE
          valueFrom:
            fieldRef: {fieldPath: metadata.namespace}
      command:
        - /bin/sh
        - -ec
        - |
          # The URL names the AgentRuntime and the session. The token rotates, so each call reads it again.
          url="$OMNIA_SANDBOX_GATEWAY/mcp/$OMNIA_SANDBOX_NAMESPACE/my-agent/example"
          gateway() { curl -sS --fail-with-body --oauth2-bearer "$(cat "$OMNIA_SANDBOX_TOKEN_FILE")" "$url" "$@"; }

          # The first call starts the sandbox. If that takes more than 50 seconds, the answer says to call again.
          gateway --json '{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "run_command", "arguments": {"command": "uname -s"}}}'

          # The conversation has ended: release its sandbox.
          gateway -X DELETE
