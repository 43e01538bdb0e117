package main

// suite is a target of the Makefile.
type suite struct {
	target string
	// aside runs it on a cluster of its own.
	aside bool
	// idle runs it only on processor time that the others leave. That suits work that computes and has no deadlines.
	idle bool
}

// A lane runs its suites one after the other, and the lanes of a stage run side by side.
type (
	lane  []suite
	stage []lane
)

// plan is what `make test` runs. A stage begins when the one before has ended.
//
// The suites of the whole system spend much of their time waiting, so two lanes of them fill two cores. A third gains nothing there. Keep
// the two about equally long. Suites that download belong to the first, because side clusters have no network.
var plan = []stage{
	{{{target: "test-cluster"}, {target: "test-prepare"}}},
	{
		{{target: "e2e-sandboxes"}, {target: "e2e-install"}, {target: "unit"}, {target: "test-clients"}, {target: "test-browser"}},
		{
			{target: "integration", aside: true}, {target: "test-isolation", aside: true}, {target: "property", aside: true},
			{target: "test-formats", aside: true}, {target: "test-chaos", aside: true},
		},
		{{target: "verify", idle: true}, {target: "test-release-tool", idle: true}},
	},
	{{{target: "test-abuse"}}}, // it floods the machine, and measures
}

// command returns the command line that runs a suite.
func (s suite) command() []string {
	// The cluster is up, or the side cluster brings its own. Another `up` would collide with a test that kills a program.
	command := []string{"make", "--no-print-directory", s.target}
	if s.target != "test-cluster" {
		command = append(command, "--assume-old=test-cluster")
	}
	if s.aside {
		command = append([]string{"go", "run", "./hack/cluster", "aside", s.target, "--"}, command...)
	}
	if s.idle {
		command = append([]string{"chrt", "--idle", "0"}, command...)
	}
	return command
}
