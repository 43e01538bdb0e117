package codingagent

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// conversation is the official TypeScript client of MCP, connected to one address of the gateway.
type conversation struct {
	actor.Agent
	calls   io.Writer
	results *json.Decoder
	// patience is after how long without progress the client gives up on a call; zero leaves its defaults.
	patience time.Duration
}

// result is the outcome of a call.
type result struct {
	Rejected          string
	IsError           bool
	Content           []struct{ Text string }
	StructuredContent map[string]any
	Meta              map[string]any `json:"_meta"`
	Tools             []struct{ Name, Description string }
}

func (r result) text() string {
	var texts []string
	for _, block := range r.Content {
		texts = append(texts, block.Text)
	}
	return strings.Join(texts, "\n")
}

// connects starts a client, and has it list the tools.
func connects(a actor.Agent) *conversation {
	cmd := a.Command(a.T.Context(), a.Exports()+`exec node --no-warnings npm/driver.mjs "$1"`, a.URL())
	cmd.Stderr = a.T.Output()
	calls, err := cmd.StdinPipe()
	require.NoError(a.T, err)
	results, err := cmd.StdoutPipe()
	require.NoError(a.T, err)
	require.NoError(a.T, cmd.Start())
	a.T.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
	c := &conversation{Agent: a, calls: calls, results: json.NewDecoder(results)}
	c.listTools()
	return c
}

func (c *conversation) send(name string, arguments map[string]any) (out result) {
	c.T.Helper()
	call := map[string]any{"name": name, "args": arguments, "timeout": c.patience.Milliseconds()}
	require.NoError(c.T, json.NewEncoder(c.calls).Encode(call))
	require.NoError(c.T, c.results.Decode(&out))
	return out
}

// listTools asks again while the sandbox starts, as the gateway's refusal says.
func (c *conversation) listTools() result {
	c.T.Helper()
	listed := c.send("", nil)
	for tries := 0; strings.Contains(listed.Rejected, "NotReady") && tries < 3; tries++ {
		listed = c.send("", nil)
	}
	require.Empty(c.T, listed.Rejected)
	return listed
}

func (c *conversation) call(name string, arguments map[string]any) result {
	c.T.Helper()
	out := c.send(name, arguments)
	require.Empty(c.T, out.Rejected, "%s %v", name, arguments)
	return out
}

func (c *conversation) run(command string) result {
	c.T.Helper()
	return c.call("run_command", map[string]any{"command": command})
}

// prints returns the output of a command that must succeed.
func (c *conversation) prints(command string) string {
	c.T.Helper()
	out := c.run(command)
	require.EqualValues(c.T, 0, out.StructuredContent["exit_code"], "%s\n%s", command, out.text())
	return strings.TrimSpace(fmt.Sprint(out.StructuredContent["stdout"]))
}

// isTold checks that the next result has a notice in all three places, and the one after it through another client none.
func (c *conversation) isTold(pattern string, other *conversation) {
	c.T.Helper()
	first := c.run("true")
	notice := fmt.Sprint(first.StructuredContent["sandbox_notice"])
	assert.Regexp(c.T, pattern, notice, first.text())
	assert.Equal(c.T, notice, first.Meta["sandbox.omnia/notice"])
	assert.Contains(c.T, first.text(), notice)
	assert.Len(c.T, other.run("true").Content, 1, "it is told once")
}
