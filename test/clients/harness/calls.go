package harness

import (
	"context"
	"encoding/json"
	"os"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// Call is an entry of the gateway's log of calls.
type Call struct {
	Line string `json:"-"`

	Log, Namespace, Caller, Key, Claim string
	Kind, Command, CodeSHA256, Result  string
	Paths                              []string
	CodeBytes                          int
	ExitCode                           *int
}

// AwaitCalls returns the namespace's entries, once there are at least this many. A client can have its result before the
// entry is written.
func (n *Namespace) AwaitCalls(count int) []Call {
	n.t.Helper()
	return framework.Eventually(n.t, Patience, "the calls are logged", func(context.Context) (calls []Call, _ error) {
		text, err := os.ReadFile(running.logFile())
		for line := range strings.Lines(string(text)) {
			call := Call{Line: line}
			if json.Unmarshal([]byte(line), &call) == nil && call.Log == "calls" && call.Namespace == n.Name {
				calls = append(calls, call)
			}
		}
		return calls, err
	}, func(calls []Call) bool { return len(calls) >= count })
}
