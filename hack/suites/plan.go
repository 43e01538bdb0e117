package main

import (
	"slices"
	"time"
)

// suite is a target of the Makefile.
type suite struct {
	target string
	// budget is how long it may take beside the other lanes, on two cores and with warm caches. A suite that takes
	// longer gets a warning, and does not fail.
	budget time.Duration
	// aside runs it on a cluster of its own.
	aside bool
}

// A lane runs its suites one after the other, and the lanes of a stage run side by side.
type (
	lane  []suite
	stage []lane
)

// plan is a list of stages. Each begins when the one before has ended, and all need the first.
type plan struct {
	stages []stage
	// budget is for the whole run.
	budget time.Duration
}

// quick is what `make test` runs. Its budget is a limit of the project: move a test to full instead of raising it.
var quick = plan{
	budget: 18 * time.Minute,
	stages: []stage{
		{{{target: "test-prepare", budget: time.Minute}, {target: "test-cluster", budget: time.Minute}}},
		{
			{
				{target: "test-smoke", budget: 4 * time.Minute},
				{target: "test-formats", budget: 2 * time.Minute},
				{target: "test-clients", budget: 4 * time.Minute},
			},
			{
				{target: "verify-quick", budget: 5 * time.Minute},
				{target: "unit", budget: 6 * time.Minute},
				{target: "test-release-tool", budget: time.Minute},
			},
		},
	},
}

// partBudget is the budget of each suite that only `make test-full` runs. Split a suite that outgrows it.
const partBudget = 15 * time.Minute

// parts is what `make test-full` runs after quick.
//
// These suites spend much of their time waiting, so two lanes of them fill two cores. The first lane has the machine's
// cluster, which a suite needs if it downloads, because side clusters have no network. It is the longer one, so put
// any other suite into the second.
var parts = []stage{
	{
		onMachine("e2e-sandboxes", "test-coding-agent", "test-manual", "test-release", "test-install",
			"test-accounting", "test-upgrade", "test-defaults", "test-full-root", "test-inspect",
			"test-inspect-batch", "test-inspect-reuse", "test-harbor", "test-snapshots", "test-templates",
			"test-quickstart", "test-scores", "test-oracles", "test-reuse", "test-hosts", "test-network", "test-services",
			"test-docker-cpython", "test-docker-tasks", "test-volumes", "test-gpus", "test-work"),
		slices.Concat(
			// test-doctor builds a release, with the tools that test-release-tool has downloaded.
			onSideClusters("integration", "property", "test-isolation", "test-chaos", "test-ha", "test-doctor",
				"test-snapshot-faults", "test-suspension-faults", "test-images", "test-handovers", "property-reuse",
				"test-approval", "test-groups"),
			// These download first, and then start a side cluster or a virtual machine.
			onMachine("test-nodes", "test-cgroup-v2"),
			// These need no cluster.
			onMachine("test-browser", "test-gvisor", "test-e2b-python", "test-webapps", "test-snapshot-store",
				"verify-slow"),
		),
	},
	{onMachine("test-abuse")},             // it floods the machine, and measures
	{onMachine("test-oldest-kubernetes")}, // it replaces the machine's cluster
}

// full has a budget that covers its first lane, and the stages before and after that.
var full = plan{budget: 6 * time.Hour, stages: slices.Concat(quick.stages, parts)}

func onMachine(targets ...string) lane {
	var suites lane
	for _, target := range targets {
		suites = append(suites, suite{target: target, budget: partBudget})
	}
	return suites
}

func onSideClusters(targets ...string) lane {
	suites := onMachine(targets...)
	for i := range suites {
		suites[i].aside = true
	}
	return suites
}

func suitesOf(stages []stage) []suite {
	var all []suite
	for _, stage := range stages {
		all = append(all, slices.Concat(stage...)...)
	}
	return all
}

// command returns the command line that runs a suite.
func (s suite) command() []string {
	// The output must name each test, so that the skipped ones can be found.
	command := []string{"make", "--no-print-directory", "VERBOSE=1", s.target}
	// The first stage has run these. Another `up` would collide with a test that kills a program.
	for _, done := range []string{"test-cluster", "test-prepare"} {
		if s.target != done {
			command = append(command, "--assume-old="+done)
		}
	}
	if s.aside {
		command = append([]string{"go", "run", "./hack/cluster", "aside", s.target, "--"}, command...)
	}
	return command
}
