# Omnia Sandboxes. `make demo` sets everything up and runs the main job; `make test` passes every test.
SHELL := /bin/bash
.DEFAULT_GOAL := help

# The same flags for every build, the cluster's programs included, so that what they share is compiled only once.
export CGO_ENABLED := 0
export GOFLAGS := -trimpath

MODULES := . hack test
PACKAGES := $(patsubst %,./%/...,$(MODULES))
# A tool of a modfile is built outside of the workspace, and linted is all of it.
LINT = $$(GOWORK=off go tool -n -modfile=hack/tools/dev/go.mod golangci-lint)
E2E_TIMEOUT := 75m
ISOLATION_TIMEOUT := 30m
INTEGRATION_TIMEOUT := 40m
PROPERTY_TIMEOUT := 60m
CHAOS_TIMEOUT := 40m
CHAOS_ROUND_TIMEOUT := 170m
ABUSE_TIMEOUT := 30m
ABUSE_DURATION ?= 10m
BENCH_NODES := 10
BENCH_CONTROLLER_QPS := 500
BENCH = go run ./test/bench $(if $(ONLY),-only=$(ONLY)) $(if $(SIZES),-sizes=$(SIZES))

.PHONY: help
help: ## Show what there is to make
	@grep -hE '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "  %-18s %s\n", $$1, $$2}'

.PHONY: demo
demo: ## Bring up a cluster and the server, and play an agent that gets a sandbox and calls a tool in it
	go run ./test/demo

.PHONY: build
build: ## Build the server into bin/
	CGO_ENABLED=0 GOWORK=off go build -trimpath -o bin/sandbox-apiserver ./cmd/sandbox-apiserver

.PHONY: release
release: ## Write images, manifests, chart and plugin into dist/ (VERSION=v0.2.0; REGISTRY=host/path; PLATFORMS=linux/amd64,...; DIST=folder)
	GOWORK=off go -C hack/release run . -root="$(CURDIR)" -version="$(VERSION)" -registry="$(REGISTRY)" -platforms="$(PLATFORMS)" -dist="$(DIST)"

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
generate: ## Generate all that is made from the types
	hack/update-codegen.sh
	hack/update-docs.sh

.PHONY: check
check: ## Check the format, lint and unit tests of what differs from the commit SINCE=HEAD
	hack/check.sh $(SINCE)

.PHONY: test
test: ## Pass every test, several suites at a time, and print a table of them
	ABUSE_DURATION=20s go run ./hack/suites

.PHONY: test-full
test-full: ## The same with the long and repeated forms, then two nodes, and the upgrade from the last release: long
	FULL_TESTS=1 go run ./hack/suites
	$(MAKE) test-nodes
	$(MAKE) test-upgrade

# What suites would otherwise fetch or build at the same time, or on a side cluster, which has no network.
.PHONY: test-prepare
test-prepare: test-cluster
	for module in $(MODULES); do GOWORK=off go -C $$module mod download || exit 1; done
	go list -deps -test $(PACKAGES) >/dev/null
	hack/verify-scripts.sh --install-only
	go run ./test/prepare

.PHONY: unit
unit: ## Test the packages, each for itself
	go test ./... ./hack/... $(patsubst %,./test/%/...,bench doubles framework images judge measure meter platforms report soak)

.PHONY: test-release-tool
test-release-tool: ## Test what writes a release, and its chart
	GOWORK=off go -C hack/release test -timeout 60m ./...

.PHONY: test-clients
test-clients: ## Test the Python and TypeScript packages against the tool server
	clients/test/run.sh

.PHONY: test-browser
test-browser: ## Test an enrolment's page and the browser's tools in real browsers, without a cluster (SCREENSHOTS=folder keeps a picture of each step)
	go test -count=1 ./test/browser -screenshots=$(abspath $(SCREENSHOTS))

.PHONY: screenshots
screenshots: test-prepare ## Take a picture of each view of kubectl sandbox ui into test-results/screenshots, and update the two in docs/images
	go test -count=1 -timeout $(E2E_TIMEOUT) ./test/install -run='^TestCodingAgent$$/^the_page$$' -screenshots=$(abspath test-results/screenshots)
	cp $(patsubst %,test-results/screenshots/ui-%.png,overview review) docs/images/

FUZZ_TARGETS := FuzzValidateSandboxAcquire FuzzSandboxTouch FuzzValidateSandboxRelease FuzzValidateSandboxSync FuzzValidateSandboxClass FuzzValidateSandboxClaim
.PHONY: fuzz
fuzz: ## Send random bodies to what decodes and validates them, each kind for FUZZ_TIME=10m
	for target in $(FUZZ_TARGETS); do go test ./apis/sandbox/validation -run='^$$' -fuzz="^$$target\$$" -fuzztime=$(or $(FUZZ_TIME),10m) || exit 1; done

.PHONY: test-files
test-files: ## Kill copies, promotions and undos between system calls, and count what was lost (KILLS=5000; SEED=n to replay)
	go test -count=1 -timeout 60m -v ./pkg/files -run='^TestKills' -kills=$(or $(KILLS),5000) -seed=$(or $(SEED),0)

.PHONY: integration
integration: test-cluster ## Test the server behind a real aggregator, with fake nodes
	go test -count=1 -timeout $(INTEGRATION_TIMEOUT) -v -p=1 ./test/integration/...

.PHONY: property
property: test-cluster ## Play agents and time at random against the server (CHECKS=n worlds; SEED=n to replay)
	go test -count=1 -timeout $(PROPERTY_TIMEOUT) -v ./test/property/... $(if $(CHECKS),-rapid.checks=$(CHECKS)) $(if $(SEED),-rapid.seed=$(SEED))

.PHONY: e2e
e2e: e2e-sandboxes e2e-install ## Both of the following

.PHONY: e2e-sandboxes
e2e-sandboxes: test-cluster ## Test sandboxes in real pods
	go test -count=1 -timeout $(E2E_TIMEOUT) -v ./test/e2e

.PHONY: e2e-install
e2e-install: test-cluster ## Test the server as people install it, and what watches over it
	go test -count=1 -timeout $(E2E_TIMEOUT) -v -p=1 ./test/install/... ./test/monitoring

.PHONY: test-formats
test-formats: test-cluster ## Open and use what earlier versions have stored
	go test -count=1 -timeout $(E2E_TIMEOUT) -v ./test/formats

.PHONY: test-upgrade
test-upgrade: test-cluster ## Upgrade running installations of earlier commits, which it builds from git's history: long
	go test -count=1 -timeout 90m -v ./test/install -run='^TestUpgrade_' -earlier

# A side cluster has no network, so all that the tests build from is downloaded first.
.PHONY: test-nodes
test-nodes: ## Test the installed server on a side cluster with two real nodes and DNS (ONLY=pattern of test names)
	go run ./hack/cluster build --dns
	for module in $(MODULES); do GOWORK=off go -C $$module mod download || exit 1; done
	go list -deps -test $(PACKAGES) >/dev/null
	go run ./test/nodes/prepare
	go run ./hack/cluster aside nodes --second-node --dns -- \
		go test -count=1 -timeout $(E2E_TIMEOUT) -v -parallel=4 -run='$(ONLY)' ./test/nodes

# Its tests mostly wait, so more of them wait beside each other than there are processors.
.PHONY: test-isolation
test-isolation: test-cluster ## Attack sandboxes in real pods from within, and print what was promised, tried and found
	go test -count=1 -timeout $(ISOLATION_TIMEOUT) -v -parallel=6 ./test/e2e/isolation

.PHONY: test-abuse
test-abuse: test-cluster ## Have a hostile tenant wear the server down while others work, and print what it cost them (ABUSE_DURATION=10m)
	go test -count=1 -timeout $(ABUSE_TIMEOUT) -v ./test/abuse -duration=$(ABUSE_DURATION)

.PHONY: test-chaos
test-chaos: test-cluster ## Break the servers and what they stand on while agents work, each fault that takes seconds once
	go test -count=1 -timeout $(CHAOS_TIMEOUT) -v ./test/chaos

.PHONY: chaos
chaos: test-cluster ## The same with every fault (ROUNDS=n times), and print what each cost: long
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
go run ./hack/cluster down
go run ./hack/cluster up --fake-nodes=$(BENCH_NODES) --real-node=$(or $(REAL),true) --controller-qps=$(BENCH_CONTROLLER_QPS)
$(1); status=$$?; go run ./hack/cluster down && exit $$status
endef

.PHONY: test-cluster
test-cluster:
	go run ./hack/cluster up --fake-nodes=2

.PHONY: verify
verify: verify-format verify-tidy verify-generated verify-docs verify-lint verify-scripts verify-compat verify-vulnerabilities ## Check format, lint, generated files, compatibility with the last release, and known vulnerabilities

.PHONY: verify-format
verify-format:
	@out=$$(gofmt -l apis cmd hack pkg registry test); test -z "$$out" || { echo "not formatted (run gofmt -w):"; echo "$$out"; exit 1; }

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

.PHONY: verify-compat
verify-compat:
	hack/install-interpreters.sh
	go run ./hack/compat

.PHONY: verify-vulnerabilities
verify-vulnerabilities:
	go run ./hack/vulncheck
