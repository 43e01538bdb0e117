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
    # Imports run one way: cmd, pkg/apiserver, registry, apis; pkg/controller, lifecycle, mounts, hostobjects and explain, apis.
    depguard:
      rules:
        pure:
          list-mode: lax
          files:
            - "**/pkg/lifecycle/**"
            - "**/pkg/hostobjects/**"
            - "**/pkg/explain/**"
            - "**/pkg/mounts/**"
            - "**/pkg/connections/**"
            - "**/pkg/agentsession/**"
          deny:
            - pkg: k8s.io/client-go
              desc: lifecycle, mounts, hostobjects and explain are pure; whoever calls them reads and writes
            - pkg: sigs.k8s.io/controller-runtime
              desc: lifecycle, mounts, hostobjects and explain are pure; whoever calls them reads and writes
            - pkg: github.com/altairalabs/omnia-sandboxes/generated
              desc: lifecycle, mounts, hostobjects and explain take objects, not clients
            - pkg: github.com/altairalabs/omnia-sandboxes/registry
              desc: lifecycle, mounts, hostobjects and explain stand below registry
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/apiserver
              desc: lifecycle, mounts, hostobjects and explain stand below the server
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/controller
              desc: lifecycle, mounts, hostobjects and explain stand below the controller
        apis:
          list-mode: lax
          files:
            - "**/apis/**"
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/generated
              desc: the types stand below what is generated from them
            - pkg: github.com/altairalabs/omnia-sandboxes/registry
              desc: the types stand below registry
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg
              desc: the types stand below everything in pkg
        registry:
          list-mode: lax
          files:
            - "**/registry/**"
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/apiserver
              desc: the server assembles registries, not the other way round
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/controller
              desc: the controller acts on what the registry stored; they meet in the store alone
        controller:
          list-mode: lax
          files:
            - "**/pkg/controller/**"
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/registry
              desc: the controller acts on what the registry stored; they meet in the store alone
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/apiserver
              desc: the server starts the controller, not the other way round
        gateway-adapters:
          list-mode: lax
          files:
            - "**/pkg/gateway/core/**"
            - "**/pkg/gateway/edge/**"
            - "**/pkg/gateway/e2b/**"
            - "**/pkg/gateway/mcpapi/**"
            - "**/pkg/gateway/native/**"
            - "**/pkg/gateway/streams/**"
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/e2b
              desc: only pkg/gateway imports an adapter; what adapters share goes into core or edge
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/mcpapi
              desc: only pkg/gateway imports an adapter; what adapters share goes into core or edge
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/native
              desc: only pkg/gateway imports an adapter; what adapters share goes into core or edge
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/streams
              desc: only pkg/gateway imports an adapter; what adapters share goes into core or edge
        gateway-core:
          list-mode: lax
          files:
            - "**/pkg/gateway/core/**"
          deny:
            - pkg: github.com/modelcontextprotocol
              desc: the core knows no format that clients speak
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/edge
              desc: the core knows no format that clients speak
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway/upstream
              desc: the core knows no format that clients speak
        product:
          list-mode: lax
          files:
            - "**/apis/**"
            - "**/cmd/**"
            - "**/internal/budget/**"
            - "**/pkg/**"
            - "**/registry/**"
            - "!**/*_test.go"
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/hack
              desc: the product never needs the tools of its development
            - pkg: github.com/altairalabs/omnia-sandboxes/test
              desc: the product never needs its tests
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
          msg: lifecycle, mounts, hostobjects and explain read no clock; take the time as an argument
    modernize:
      disable:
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
      - path-except: ^pkg/(lifecycle|hostobjects|explain|mounts|connections|agentsession)/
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
