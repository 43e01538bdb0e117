package process

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// runBash runs a line with a closed input, and another limit than FilterWait.
func runBash(t *testing.T, line string, filterWait time.Duration) (string, Exit) {
	cmd, err := runner.Command(Command{Args: []string{"bash", "-c", line}})
	require.NoError(t, err)
	var output strings.Builder
	collect := func(_ Stream, data []byte) { output.Write(data) }
	p, err := runner.Start(Spec{Cmd: cmd, Stdin: strings.NewReader(""), Output: collect})
	require.NoError(t, err)
	t.Cleanup(p.Kill)
	p.filterWait = filterWait
	exit := p.Wait(waittest.Context(t))
	return output.String(), exit
}

func TestWait_AProcessSubstitution_AddsItsOutput(t *testing.T) {
	for line, want := range map[string]string{
		"echo passed > >(sleep 0.3; cat)":                       "passed\n",
		"seq 300000 > >(sort -n | tail -1)":                     "300000\n",
		"exec 2> >(sleep 0.3; cat >&2); echo passed >&2":        "passed\n",
		"echo passed > >(tee >(sleep 0.3; cat >&2) >/dev/null)": "passed\n",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			output, exit := runBash(t, line, patience)
			assert.Equal(t, want, output)
			assert.False(t, exit.FilterCut)
		})
	}
}

func TestWait_AServerInTheBackground_IsNotWaitedFor_AndIsReported(t *testing.T) {
	for line, want := range map[string]Exit{
		"sleep 600 &":                 {OutputOpen: true},
		"sleep 600 | cat &":           {OutputOpen: true},
		"sleep 600 <&0 &":             {OutputOpen: true},
		"exec > >(cat); sleep 600 &":  {OutputOpen: true},
		"true > >(cat); sleep 600 &":  {OutputOpen: true},
		"exec &>/dev/null; sleep 9 &": {},
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			_, exit := runBash(t, line, patience)
			assert.Equal(t, want, exit)
		})
	}
}

func TestWait_AFilterThatTakesTooLong_IsReported(t *testing.T) {
	output, exit := runBash(t, "echo late > >(sleep 600; cat)", OutputGrace)
	assert.Empty(t, output)
	assert.Equal(t, Exit{OutputOpen: true, FilterCut: true}, exit)
}
