# `make verify-lint` runs it.
version: "2"
run:
  modules-download-mode: readonly
linters:
  default: none
  enable:
    - depguard
    - errcheck
    - errorlint
    - exhaustive
    - forbidigo
    - govet
    - ineffassign
    - loggercheck
    - misspell
    - modernize
    - nilerr
    - nolintlint
    - staticcheck
    - unparam
    - unused
    - usetesting
  settings:
    # Go's internal keeps the programs out of each other. These rules keep the layers in order.
    depguard:
      rules:
        lib:
          list-mode: lax
          files: ["**/internal/lib/**"]
          allow:
            - github.com/altairalabs/omnia-sandboxes/internal/lib
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/
        apis:
          list-mode: lax
          files: ["**/apis/**"]
          allow:
            - github.com/altairalabs/omnia-sandboxes/apis
            - github.com/altairalabs/omnia-sandboxes/internal/lib
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/
        protocol:
          list-mode: lax
          files: ["**/internal/protocol/**"]
          allow:
            - github.com/altairalabs/omnia-sandboxes/apis
            - github.com/altairalabs/omnia-sandboxes/internal/lib
            - github.com/altairalabs/omnia-sandboxes/internal/protocol
            - github.com/altairalabs/omnia-sandboxes/pkg/diff
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/
        # Decisions are pure. Their callers read and write.
        decision:
          list-mode: lax
          files: ["**/internal/decision/**"]
          allow:
            - github.com/altairalabs/omnia-sandboxes/apis
            - github.com/altairalabs/omnia-sandboxes/internal/decision
            - github.com/altairalabs/omnia-sandboxes/internal/lib
            - github.com/altairalabs/omnia-sandboxes/internal/protocol
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/
            - pkg: k8s.io/client-go
            - pkg: sigs.k8s.io/controller-runtime
        server:
          list-mode: lax
          files: ["**/internal/server/**"]
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg
            - pkg: github.com/altairalabs/omnia-sandboxes/registry
        # The registry and the controllers meet only in the store.
        registry:
          list-mode: lax
          files: ["**/registry/**"]
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/apiserver
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/controller
        controller:
          list-mode: lax
          files: ["**/pkg/controller/**"]
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/apiserver
            - pkg: github.com/altairalabs/omnia-sandboxes/registry
        # The server must not open a file that an agent has named.
        no-files-in-the-server:
          list-mode: lax
          files: ["**/pkg/{apiserver,controller,snapshotstore}/**", "**/registry/**", "!$test"]
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/toolserver
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/workspace
        # What adapters share goes into core or edge.
        gateway-adapters:
          list-mode: lax
          files: ["**/pkg/gateway/internal/**"]
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/e2b
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi$
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/native
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/streams
        # The core knows no format that clients speak.
        gateway-core:
          list-mode: lax
          files: ["**/pkg/gateway/core/**"]
          allow:
            - github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/calllog
          deny:
            - pkg: github.com/modelcontextprotocol
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal
        # What groups of commands share gets a package of its own.
        plugin-commands:
          list-mode: lax
          files: ["**/pkg/plugin/internal/**"]
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd
    errcheck:
      # What a person is told on a terminal or in a log: there is nobody left to tell that it could not be told.
      exclude-functions: [fmt.Fprint, fmt.Fprintf, fmt.Fprintln]
    exhaustive:
      default-signifies-exhaustive: true
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|Since|Until)$
          pkg: ^time$
          msg: decisions read no clock; take the time as an argument
    modernize:
      disable:
        - embedlit # Naming the embedded struct shows where a field belongs.
        - newexpr # ptr.To is what everything around Kubernetes says.
        - omitzero # omitempty is the API convention, and it is part of the wire.
    nolintlint:
      require-explanation: true
      require-specific: true
    unparam:
      check-exported: false
    usetesting:
      os-temp-dir: true
  exclusions:
    generated: strict
    paths:
      - ^generated/
      - zz_generated
    rules:
      # The clock is forbidden where decisions are pure, and nowhere else.
      - path-except: ^internal/decision/
        linters: [forbidigo]
formatters:
  enable:
    - gci
  settings:
    gci:
      sections:
        - standard
        - default
        - prefix(github.com/altairalabs/omnia-sandboxes)
  exclusions:
    generated: strict
    paths:
      - ^generated/
      - zz_generated
