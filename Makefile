# Omnia Sandboxes. `make demo` sets everything up and runs the main job; `make test` is the gate before a merge.
SHELL := /bin/bash
.DEFAULT_GOAL := help

# The same flags for every build, the cluster's programs included, so that what they share is compiled only once.
export CGO_ENABLED := 0
export GOFLAGS := -trimpath

MODULES := . hack test
PACKAGES := $(patsubst %,./%/...,$(MODULES))
# The compiler and the linker seldom reach this much memory, so they spend almost no time collecting garbage.
FAST_BUILD := GOGC=off GOMEMLIMIT=1GiB
# A tool of a modfile is built outside of the workspace, and linted is all of it.
LINT = $$(GOWORK=off $(FAST_BUILD) go tool -n -modfile=hack/tools/dev/go.mod golangci-lint)
RELEASE = GOWORK=off go -C hack/release run . -root="$(CURDIR)" -version="$(VERSION)" -registry="$(REGISTRY)" -platforms="$(PLATFORMS)"
# The linter runs govet, so go test need not do that again. -count=1, because Go does not see that a cluster has changed.
GO_TEST := go test -vet=off
SUITE := $(GO_TEST) -count=1 -v -timeout 30m
# TestRecord is a tool that writes a fixture, so it should not show as a skipped test.
NO_RECORD := -skip='^TestRecord$$'
# The tests of test/clients that make test leaves to test-snapshot-store, because they are slow.
SNAPSHOT_CLIENTS := '^Test(Snapshots_Python|Snapshots_TypeScript|E2B_Snapshots|Templates_.*)$$'
PROPERTY_TIMEOUT := 60m
PROPERTY = $(SUITE) -timeout $(PROPERTY_TIMEOUT) ./test/property/... \
	$(if $(CHECKS),-rapid.checks=$(CHECKS)) $(if $(SEED),-rapid.seed=$(SEED))
CHAOS_ROUND_TIMEOUT := 170m
ABUSE_DURATION ?= 10m
BENCH_NODES := 10
BENCH_CONTROLLER_QPS := 500
BENCH = go run ./test/bench $(if $(ONLY),-only=$(ONLY)) $(if $(SIZES),-sizes=$(SIZES))

.PHONY: help
help: ## Show what there is to make
	@grep -hE '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "  %-18s %s\n", $$1, $$2}'

.PHONY: demo
demo: ## Bring up a cluster and the server, and play an agent that gets a sandbox and calls a tool in it
	@[[ $$(uname) == Linux && $$(id -u) == 0 ]] || { printf '%s\n' >&2 \
		"make demo starts a cluster on this machine, which needs root on Debian. Use a cluster of your own instead:" \
		"    kind create cluster && make install CONTEXT=kind-kind" \
		"    make install CONTEXT=my-cluster REGISTRY=registry.example.com/omnia"; exit 1; }
	hack/install-interpreters.sh
	go run ./test/demo

.PHONY: install
install: ## Build this checkout, and install or upgrade it in a cluster (CONTEXT=name; REGISTRY=host/path, unless it is kind)
	@echo "Building the installer"
	@$(RELEASE) -install

.PHONY: build
build: ## Build the server into bin/
	CGO_ENABLED=0 GOWORK=off go build -trimpath -o bin/sandbox-apiserver ./cmd/sandbox-apiserver

.PHONY: release
release: ## Write images, manifests, chart and plugin into dist/ (VERSION=v0.7.0-rc.1 instead of the source's; REGISTRY=host/path; PUSH=true; PLATFORMS=linux/amd64,...; DIST=folder)
	$(RELEASE) -dist="$(DIST)" -push=$(or $(PUSH),false)

.PHONY: browser-image
browser-image: ## Write the image of browser sandboxes and enrolments into bin/, from this machine's Debian packages (IMAGE=host/path:tag)
	go run ./hack/browserimage -image=$(or $(IMAGE),sandbox.omnia/sandbox-browser:dev) -file=bin/sandbox-browser.tar

.PHONY: cluster-up
cluster-up: ## Bring up the local cluster (FAKE=n: that many fake nodes, REAL=false: no real one)
	go run ./hack/cluster up --fake-nodes=$(or $(FAKE),0) --real-node=$(or $(REAL),true)

.PHONY: cluster-down
cluster-down: ## Take the local cluster down, and leave nothing of it
	go run ./hack/cluster down

.PHONY: generate
generate: ## Generate all that is made from the types and the version
	hack/update-version.sh
	hack/update-codegen.sh
	hack/update-docs.sh

.PHONY: check
check: ## Check the format, lint and unit tests of what differs from the commit SINCE=HEAD
	hack/check.sh $(SINCE)

.PHONY: test
test: ## Run the checks, the unit tests and one pass through the product, and print a table of them
	go run ./hack/suites

.PHONY: test-full
test-full: ## Run make test, and then all other suites: long
	go run ./hack/suites -full

# What suites would otherwise fetch or build at the same time, or on a side cluster, which has no network.
.PHONY: test-prepare
test-prepare:
	for module in $(MODULES); do GOWORK=off go -C $$module mod download || exit 1; done
	hack/verify-scripts.sh --install-only
	$(FAST_BUILD) go list -export -deps -test $(PACKAGES) >/dev/null
	go run ./test/prepare

.PHONY: test-cluster
test-cluster:
	hack/install-packages.sh
	go run ./hack/cluster up --fake-nodes=2

# make test-NAME runs the folder test/suites/NAME. Further down, these targets only get their lines for make help.
# test-oldest-kubernetes has its own recipe, because it brings its own cluster.
FOLDER_SUITES := $(patsubst test/suites/%/,test-%,$(sort $(dir $(wildcard test/suites/*/*_test.go))))
.PHONY: $(FOLDER_SUITES)
$(filter-out test-oldest-kubernetes test-services,$(FOLDER_SUITES)): test-%: test-cluster
	$(SUITE) ./test/suites/$* $(SUITE_ARGS)

test-approval test-defaults test-full-root test-groups test-hosts test-images test-reuse test-smoke test-snapshots test-templates test-volumes: SUITE_ARGS := -parallel=4
test-install: SUITE_ARGS := ./test/monitoring -p=1
test-network test-work: SUITE_ARGS := -parallel=3

# The suites of make test, beside verify-quick.

# The tests of test/suites/NAME all need a cluster, and linking them only to skip them is slow.
.PHONY: unit
unit: ## Run all tests that need no cluster, browser or client package (VERBOSE=1 names each test)
	$(GO_TEST) -short $(if $(VERBOSE),-v) $$(go list -e -find $(PACKAGES) | grep -v '/test/suites/[^/]*$$') $(NO_RECORD)

.PHONY: test-release-tool
test-release-tool: ## Test what writes a release, and its chart
	cd hack/release && GOWORK=off $(GO_TEST) -timeout 30m -v ./...

.PHONY: test-clients
test-clients: ## Test the Python and TypeScript packages and E2B's SDK against the gateway and the tool server, without a cluster
	clients/test/run.sh
	$(SUITE) ./test/clients/... -skip=$(SNAPSHOT_CLIENTS)

test-smoke: ## Make one pass through the installed product, in real pods

.PHONY: test-formats
test-formats: test-cluster ## Open and use what earlier versions have stored
	$(SUITE) ./test/formats/... $(NO_RECORD)

# The further suites of make test-full.

.PHONY: test-browser
test-browser: ## Test an enrolment's page and the browser's tools in real browsers, without a cluster (SCREENSHOTS=folder keeps a picture of each step)
	$(SUITE) ./test/browser -screenshots=$(abspath $(SCREENSHOTS))

.PHONY: test-e2b-python
test-e2b-python: ## Test E2B's Python SDKs, and the frameworks that use them, without a cluster
	$(SUITE) ./test/e2b/python

.PHONY: test-snapshot-store
test-snapshot-store: ## Test the snapshot store against a real S3 server, and with the packages and E2B's SDK, without a cluster
	$(SUITE) ./test/snapshotstore
	$(SUITE) ./test/clients -run=$(SNAPSHOT_CLIENTS)

.PHONY: test-webapps
test-webapps: ## Test Next.js, Django and Starlette in Chromium behind a preview, without a cluster (SCREENSHOTS=folder keeps pictures)
	$(SUITE) ./test/webapps -screenshots=$(abspath $(SCREENSHOTS))

.PHONY: test-gvisor
test-gvisor: ## Test the tool server under gVisor, without a cluster
	hack/install-interpreters.sh
	hack/unpack-debian-13.sh bin/gvisor runsc
	$(SUITE) ./test/toolserver -run='^TestRuntime' -runsc=$(abspath bin/gvisor/usr/bin/runsc)

.PHONY: test-cgroup-v2
test-cgroup-v2: ## Test the tool server's memory guard, metrics and snapshots on cgroup v2, in qemu (amd64 only)
	GOWORK=off go build -buildvcs=false -ldflags='-s -w' -o bin/cgroup-v2/ ./cmd/sandbox-tools
	$(GO_TEST) -c -o bin/cgroup-v2/ ./test/toolserver
	hack/run-in-vm.sh bin/cgroup-v2 ./toolserver.test -test.v -test.timeout=30m -cgroup-v2 -program=/root/sandbox-tools \
		-test.run='^Test(CgroupV2|CPULimit|Memory|Metrics|Snapshot|Suspension)_'

.PHONY: integration
integration: test-cluster ## Test the server behind a real aggregator, with fake nodes
	$(SUITE) -p=1 ./test/integration/...

.PHONY: property
property: test-cluster ## Play agents and time at random against the server (CHECKS=n worlds; SEED=n to replay)
	$(PROPERTY) -skip=InReusedPods

.PHONY: property-reuse
property-reuse: test-cluster ## The same with real pods that are reused, and change their images
	$(PROPERTY) -run=InReusedPods

.PHONY: e2e-sandboxes
e2e-sandboxes: test-cluster ## Test sandboxes in real pods
	$(SUITE) ./test/e2e

# Its tests mostly wait, so more of them wait beside each other than there are processors.
.PHONY: test-isolation
test-isolation: test-cluster ## Attack sandboxes in real pods from within, and print what was promised, tried and found
	$(SUITE) -parallel=6 ./test/e2e/isolation

test-coding-agent: ## Work in a Debian sandbox through the gateway, with other people's clients
test-defaults: ## Use what init writes without flags, and add one flag at a time
test-full-root: ## Install Debian's packages as full root, and choose a sandbox's image, size and network
test-hosts: ## Give sandboxes lists of hosts, and replace them during downloads and restarts of the proxy
test-network: ## Run other people's network clients in sandboxes with a transparent network
test-groups: ## Create groups of real sandboxes, and replace their members' pods
test-volumes: ## Mount claims and images in real sandboxes, and check that nothing of ours changes them
test-gpus: ## Hand out a device through the real kubelet, to the plugin, Harbor and Inspect AI
test-snapshots: ## Take snapshots of real sandboxes, restore them, and fork a running PostgreSQL
test-templates: ## Build Dockerfiles in real sandboxes, also while the server and the gateway are killed
test-reuse: ## Hand real pods from one claim to the next, and look for what the earlier one has left
test-handovers: ## Do that 1,000 times, while callers use the ended claims and the leader is killed
test-snapshot-faults: ## Kill the server, the store and pods during transfers, fill the store, and damage an archive
test-suspension-faults: ## Do the same to sandboxes that are being suspended with their whole disk, or resumed

.PHONY: test-evaluations
test-evaluations: test-inspect test-inspect-batch test-inspect-reuse test-harbor test-scores test-oracles ## Test the providers for both evaluation harnesses

test-inspect: ## Run Inspect AI's own checks and its evaluations on sandboxes
test-inspect-batch: ## Run 200 samples of Inspect AI while a gateway replica and two pods are lost
test-inspect-reuse: ## Run them on a full node, in new pods and in reused ones
test-harbor: ## Run Harbor's trials on sandboxes, and follow the page "Run evaluations"
test-scores: ## Run tasks in both harnesses whose scores depend on a difference from Docker
test-oracles: ## Compare builds with buildah, and the reading of real evaluations with Docker Compose
test-docker-cpython: ## Compare the results of CPython's own tests in a real Docker and in sandboxes, in both harnesses
test-docker-tasks: ## Do the same with our own tasks (TEST_TASKS=pattern chooses some)
.PHONY: test-docker
test-docker: test-docker-cpython test-docker-tasks ## Run both comparisons with Docker

test-approval: ## Test proposals, merges, push and pull in real pods, and try to get around an approval
test-work: ## Run programs on a folder from scripts and in tmux, and Claude Code, Codex and OpenCode with a mock model
test-accounting: ## Follow the page on monitoring: who ran what, what each team used, and why sandboxes ended
test-manual: ## Follow the pages of the manual
test-release: ## Install, use, upgrade and remove a release, by install.yaml and by the chart
test-quickstart: ## Run make install without privileges, through the cluster's registry, and follow the quickstart
test-images: ## Pull, move and remove images, and break their registry, while sandboxes start and resume

.PHONY: test-oldest-kubernetes
test-oldest-kubernetes: ## Run the smoke test, full root, reuse and a snapshot on Kubernetes 1.34 with crun, which replaces the local cluster
	hack/install-packages.sh
	hack/with-oldest-kubernetes.sh $(SUITE) -p=1 -parallel=4 ./test/suites/{full-root,oldest-kubernetes,reuse,smoke}

test-doctor: ## Run kubectl sandbox doctor on a healthy installation and on broken ones
test-ha: ## Roll three replicas out and back, and stop their leader, while acquires run
test-install: ## Test the overlays and their components, a backup and its restore, and the monitoring
test-upgrade: ## Upgrade a running installation of the last release, which it builds from git's history, and go back

.PHONY: test-nodes
test-nodes: test-prepare ## Test the installed server on a side cluster with two real nodes and DNS (ONLY=pattern of test names)
	go run ./hack/cluster build --dns
	go run ./hack/cluster aside nodes --second-node --dns -- $(SUITE) -parallel=4 -run='$(ONLY)' ./test/nodes

# The first run downloads what the second needs, which repeats the main task on a side cluster with two real nodes.
test-services: test-cluster ## Run tasks with several services in Inspect AI and Harbor, also while the leader is killed
	$(SUITE) ./test/suites/services $(SUITE_ARGS)
	go run ./hack/cluster aside services --second-node -- $(SUITE) ./test/suites/services

.PHONY: test-chaos
test-chaos: test-cluster ## Break the servers and what they stand on while agents work, each fault that takes seconds once
	$(SUITE) ./test/chaos

.PHONY: test-abuse
test-abuse: test-cluster ## Have a hostile tenant wear the server down while others work, and print what it cost them (ABUSE_DURATION=10m)
	$(SUITE) ./test/abuse -duration=$(ABUSE_DURATION)

# What neither make test nor make test-full runs.

.PHONY: screenshots
screenshots: test-cluster test-prepare ## Take a picture of each view of kubectl sandbox ui into test-results/screenshots, and update the two in docs/images
	$(SUITE) ./test/suites/coding-agent -run='^TestCodingAgent$$/^the_page$$' -screenshots=$(abspath test-results/screenshots)
	cp $(patsubst %,test-results/screenshots/ui-%.png,overview review) docs/images/

FUZZ_TARGETS := FuzzValidateSandboxAcquire FuzzSandboxTouch FuzzValidateSandboxRelease FuzzValidateSandboxSync FuzzValidateSandboxClass FuzzValidateSandboxClaim
.PHONY: fuzz
fuzz: ## Send random bodies, Dockerfiles, DNS queries and certificate stores to what decodes and validates them, each kind for FUZZ_TIME=10m
	for target in $(FUZZ_TARGETS); do go test ./apis/sandbox/validation -run='^$$' -fuzz="^$$target\$$" -fuzztime=$(or $(FUZZ_TIME),10m) || exit 1; done
	go test ./registry/sandboxbuild/internal/dockerfile -run='^$$' -fuzz=FuzzConvert -fuzztime=$(or $(FUZZ_TIME),10m)
	go test ./internal/protocol/nameserver -run='^$$' -fuzz=FuzzRespond -fuzztime=$(or $(FUZZ_TIME),10m)
	go test ./pkg/egress -run='^$$' -fuzz=FuzzOnlyAllowedNames -fuzztime=$(or $(FUZZ_TIME),10m)
	go test ./pkg/egress/internal/redact -run='^$$' -fuzz=FuzzStream -fuzztime=$(or $(FUZZ_TIME),10m)
	go test ./pkg/toolserver/internal/systemtrust -run='^$$' -fuzz=FuzzWithout -fuzztime=$(or $(FUZZ_TIME),10m)

.PHONY: test-files
test-files: ## Kill copies, promotions, proposals, merges and undos between system calls, and count what was lost (KILLS=5000; SEED=n to replay)
	go test -count=1 -timeout 60m -v ./pkg/workspace -run='^TestKills' -kills=$(or $(KILLS),5000) -seed=$(or $(SEED),0)

.PHONY: chaos
chaos: test-cluster ## Run test-chaos with every fault (ROUNDS=n times), and print what each cost: long
	go test -count=1 -timeout $(CHAOS_ROUND_TIMEOUT) -v ./test/chaos -rounds=$(or $(ROUNDS),1)

.PHONY: soak
soak: REAL := false
soak: ## Play a steady load for an hour on servers that end and come back, and judge what grows (DURATION=1h; SEED=n to replay)
	$(call alone,go run ./test/soak $(if $(DURATION),-duration=$(DURATION)) $(if $(SEED),-seed=$(SEED)))

.PHONY: bench
bench: ## Measure how fast and how large, each beside its floor (ONLY=scenario,scenario; SIZES=100,1000; REAL=false: fake nodes alone)
	$(call alone,$(BENCH))

.PHONY: bench-full
bench-full: ## The same with more turns and up to 5,000 claims: long
	$(call alone,$(BENCH) -full)

# A cluster of its own, and nothing of it left: what thousands of claims leave behind would slow whatever comes next.
# kube-controller-manager's default of 20 requests a second would be all that is measured.
define alone
hack/install-packages.sh
go run ./hack/cluster down
go run ./hack/cluster up --fake-nodes=$(BENCH_NODES) --real-node=$(or $(REAL),true) --controller-qps=$(BENCH_CONTROLLER_QPS)
$(1); status=$$?; go run ./hack/cluster down && exit $$status
endef

.PHONY: verify
verify: verify-quick verify-slow ## Check format, lint, generated files, compatibility with the last release, and known vulnerabilities

.PHONY: verify-quick
verify-quick: verify-format verify-tidy verify-docs verify-lint verify-scripts verify-compat ## Run the checks of make test

# These build further tools or compile the dependencies again, and seldom find anything. Somebody who forgets
# make generate is caught by verify-docs too.
.PHONY: verify-slow
verify-slow: verify-generated verify-macos verify-vulnerabilities ## Check the generated code, the build for macOS, and known vulnerabilities

.PHONY: verify-format
verify-format:
	@out=$$(gofmt -l apis cmd examples hack internal pkg registry test); test -z "$$out" || { echo "not formatted (run gofmt -w):"; echo "$$out"; exit 1; }

.PHONY: verify-tidy
verify-tidy:
	@for module in $(MODULES) hack/release; do GOWORK=off go -C $$module mod tidy -diff || { echo "$$module/go.mod is not tidy: run go mod tidy there"; exit 1; }; done

.PHONY: verify-generated
verify-generated:
	hack/verify-codegen.sh

.PHONY: verify-docs
verify-docs:
	hack/verify-docs.sh

.PHONY: verify-lint
verify-lint: verify-lint-release
	$(LINT) run $(PACKAGES)

.PHONY: verify-lint-release
verify-lint-release:
	lint=$(LINT) && cd hack/release && GOWORK=off $$lint run ./...

.PHONY: verify-scripts
verify-scripts:
	hack/verify-scripts.sh

# What make install runs on the user's own machine.
.PHONY: verify-macos
verify-macos:
	for program in hack/release cmd/kubectl-sandbox; do GOWORK=off GOOS=darwin GOARCH=arm64 $(FAST_BUILD) go -C $$program build -ldflags='-s -w' -o /dev/null || exit 1; done

.PHONY: verify-compat
verify-compat:
	hack/install-packages.sh
	go run ./hack/compat

.PHONY: verify-vulnerabilities
verify-vulnerabilities:
	go run ./hack/vulncheck
