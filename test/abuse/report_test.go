package abuse

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/images/attacker/flood"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
)

// report is what became of the attacks, of the server's memory, and of the victim's acquires.
type report struct {
	attacks                        []flood.Result
	usualMemory, mostMemory, limit memory
	times                          times
}

func (r *report) String() string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "attack\ttimes\tanswers")
	for _, attack := range r.attacks {
		sum := 0
		var answers []string
		for _, answer := range slices.Sorted(maps.Keys(attack.Answers)) {
			sum += attack.Answers[answer]
			answers = append(answers, fmt.Sprintf("%s: %d", answer, attack.Answers[answer]))
		}
		fmt.Fprintf(w, "%s\t%d\t%s\n", attack.Name, sum, strings.Join(answers, ", "))
	}
	_ = w.Flush() // into memory
	fmt.Fprintln(w, "\nthe victim asks for\tcalm: p50\tp99\tcount\tattacked: p50\tp99\tcount")
	for _, what := range kinds {
		fmt.Fprint(w, what)
		for _, during := range []phase{calm, attacked} {
			took := r.times[during][what]
			fmt.Fprintf(w, "\t%s\t%s\t%d", shown(took, 0.5), shown(took, 0.99), len(took))
		}
		fmt.Fprintln(w)
	}
	_ = w.Flush()
	fmt.Fprintf(&out, "\nthe server's memory: at most %s before the attacks, %s in all, and its limit is %s\n", r.usualMemory, r.mostMemory, r.limit)
	return out.String()
}

func shown(took measure.Times, share float64) string {
	return fmt.Sprintf("%.0f ms", measure.Milliseconds(took.At(share)))
}

// answered says whether the server was reached by an attack at all.
func answered(attack flood.Result) bool {
	for answer := range attack.Answers {
		if answer != flood.NoAnswer {
			return true
		}
	}
	return false
}

func TestReport(t *testing.T) {
	r := &report{
		attacks:     []flood.Result{{Name: "a", Answers: map[string]int{"429": 7, "200": 5}}, {Name: "idle", Answers: map[string]int{flood.NoAnswer: 2}}},
		usualMemory: 100 << 20, mostMemory: 200 << 20, limit: 1 << 30,
		times: times{calm: {newSandbox: {time.Second, 3 * time.Second}}, attacked: {newSandbox: {2 * time.Second}}},
	}
	assert.Equal(t, `attack  times  answers
a       12     200: 5, 429: 7
idle    2      no answer: 2

the victim asks for          calm: p50  p99      count  attacked: p50  p99      count
a sandbox that stands        0 ms       0 ms     0      0 ms           0 ms     0
a ConfigMap, for comparison  0 ms       0 ms     0      0 ms           0 ms     0
a new sandbox                1000 ms    3000 ms  2      2000 ms        2000 ms  1
a bare pod, for comparison   0 ms       0 ms     0      0 ms           0 ms     0

the server's memory: at most 100 MiB before the attacks, 200 MiB in all, and its limit is 1024 MiB
`, r.String())
	assert.True(t, answered(r.attacks[0]))
	assert.False(t, answered(r.attacks[1]))
	assert.False(t, answered(flood.Result{}))
}

func TestStarved_BlamesTheServer_OnlyForMoreThanTheMachineExplains(t *testing.T) {
	slowed := func(sandbox, pod time.Duration) times {
		return times{
			calm:     {standingSandbox: {1}, configMap: {1}, newSandbox: {3}, barePod: {1}},
			attacked: {standingSandbox: {1}, configMap: {1}, newSandbox: {3 * sandbox}, barePod: {pod}},
		}
	}
	assert.Empty(t, slowed(50, 40).starved(), "a slow machine")
	assert.Equal(t, []string{
		"the slowest of 100 took 50.0 times as long for a new sandbox, and 4.0 for a bare pod, for comparison",
	}, slowed(50, 4).starved())

	unserved := slowed(1, 1)
	delete(unserved[attacked], newSandbox)
	assert.Len(t, unserved.starved(), 1)
}

func TestPeakIn(t *testing.T) {
	assert.Equal(t, memory(2176<<10), peakIn("Name:\tsandbox-apiserv\nVmPeak:\t  999999 kB\nVmHWM:\t    2176 kB\nVmRSS:\t    2048 kB\n"))
	assert.Zero(t, peakIn("Name:\tnobody\n"))
}
