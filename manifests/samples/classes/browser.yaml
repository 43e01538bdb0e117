# A browser with tools over MCP, which starts with the session that a person has stored for its Connection. It has no shell, because whatever else ran in it
# could read that session. `make browser-image` builds the image.
apiVersion: sandbox.omnia/v1alpha1
kind: ClusterSandboxClass
metadata:
  name: browser
spec:
  image: sandbox.omnia/sandbox-browser:dev
  connections:
    - role: site
      required: true
      session:
        stateFile: /session/state.json
        args: ["-connection={{.Connection}}", "-state-file={{.StateFile}}", "-signed-out-prefixes={{.SignedOutPrefixes}}"]
  ports:
    - {name: mcp, port: 8080}
  filesystem:
    readOnlyRoot: true
    # In memory, so that no cookie reaches the node's disk.
    scratch:
      - {name: session, mountPath: /session, sizeLimit: 1Mi, medium: Memory}
      - {name: profile, mountPath: /tmp, sizeLimit: 256Mi, medium: Memory}
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {cpu: "2", memory: 1000Mi}
---
# The browser in which a person signs in. The server's --enrolment-class names it by default.
apiVersion: sandbox.omnia/v1alpha1
kind: ClusterSandboxClass
metadata:
  name: browser-enrol
spec:
  image: sandbox.omnia/sandbox-browser:dev
  connections:
    - role: site
      session: {}
  ports:
    - {name: view, port: 8081}
  view: {port: view}
  enrolment:
    args:
      - -interactive
      - -connection={{.Connection}}
      - -start-url={{.StartURL}}
      - -state-domains={{.StateDomains}}
      - -max-duration={{.MaxDuration}}
      - -state-endpoint={{.StateEndpoint}}
      - -state-token-file={{.TokenFile}}
  filesystem:
    readOnlyRoot: true
    scratch:
      - {name: profile, mountPath: /tmp, sizeLimit: 256Mi, medium: Memory}
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {cpu: "2", memory: 1000Mi}
