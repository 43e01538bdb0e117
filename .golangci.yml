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
            - "**/internal/reuse/**"
            - "**/internal/groups/**"
            - "**/internal/{datavolumes,volumefaults}/**"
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
        plugin-commands:
          list-mode: lax
          files:
            - "**/pkg/plugin/internal/**"
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd
              desc: only pkg/plugin imports a group of commands; what groups share gets a package of its own
        # Only a program itself imports its packages. pkg/README.md lists them, and those that programs share.
        only-for-the-server:
          list-mode: lax
          files:
            - "!$test"
            - "!**/{hack,test}/**"
            - "!**/cmd/sandbox-apiserver/**"
            - "!**/registry/**"
            - "!**/pkg/{agentsession,apiserver,broker,controller,delegation,dockerfile,etcd,interned,keys/keystore}/**"
            - "!**/pkg/{leadership,metrics,neighbours,podendpoint,policyparams,portproxy,servingcert}/**"
            - "!**/pkg/{sessions,snapshotstore,spans,storeguard,usage}/**"
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/registry
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/agentsession
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/apiserver
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/broker
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/controller
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/delegation
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/dockerfile
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/etcd
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/interned
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/keys/keystore
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/leadership
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/metrics
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/neighbours
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/podendpoint
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/policyparams
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/portproxy
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/servingcert
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/sessions
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/spans
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/storeguard
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/usage
        # The plugin runs a gateway on the user's machine.
        only-for-the-gateway:
          list-mode: lax
          files:
            - "!$test"
            - "!**/{hack,test}/**"
            - "!**/cmd/sandbox-gateway/**"
            - "!**/pkg/gateway/**"
            - "!**/pkg/{plugin,doctor}/**"
          allow:
            - github.com/altairalabs/omnia-sandboxes/pkg/gateway/preview
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/gateway
        only-for-the-plugin:
          list-mode: lax
          files:
            - "!$test"
            - "!**/{hack,test}/**"
            - "!**/cmd/kubectl-sandbox/**"
            - "!**/pkg/{plugin,doctor}/**"
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/plugin
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/doctor
        only-for-the-tools:
          list-mode: lax
          files:
            - "!$test"
            - "!**/{hack,test}/**"
            - "!**/cmd/sandbox-tools/**"
            - "!**/internal/gitbaseline/**"
            - "!**/pkg/{toolserver,files,merge,wrapper}/**"
          allow:
            - github.com/altairalabs/omnia-sandboxes/pkg/toolserver/toolschema
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/toolserver
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/files$
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/merge
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/wrapper
        only-for-the-egress-proxy:
          list-mode: lax
          files:
            - "!$test"
            - "!**/{hack,test}/**"
            - "!**/cmd/sandbox-egress/**"
            - "!**/pkg/egress/**"
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/egress$
        only-for-the-browser:
          list-mode: lax
          files:
            - "!$test"
            - "!**/{hack,test}/**"
            - "!**/cmd/sandbox-browser/**"
            - "!**/pkg/browser/**"
          deny:
            - pkg: github.com/altairalabs/omnia-sandboxes/pkg/browser$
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
      - path-except: ^(pkg/(lifecycle|hostobjects|explain|mounts|connections|agentsession)|internal/(reuse|groups|datavolumes|volumefaults))/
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
