package upgrade

import (
	"context"
	"fmt"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// leavesKeyAndVariables leaves a key, and a running and a suspended sandbox with a sealed variable. check uses them.
func leavesKeyAndVariables(p actor.Person) (check func()) {
	a := initsWithKey(p)
	createsWithVariable(a, "running")
	suspended := createsWithVariable(a, "suspended")
	require.NoError(a.T, suspended.Suspend(a.T.Context()))
	read := func(ctx context.Context) (*v1alpha1.Sandbox, error) {
		return a.SandboxOf(ctx, a.NS, suspended.UID)
	}
	atRest := func(s *v1alpha1.Sandbox) bool { return s != nil && s.AtRest() }
	framework.Eventually(a.T, framework.GoneTimeout, "the suspended Sandbox is at rest", read, atRest)
	before := runningSandboxes(a.Person)
	require.Len(a.T, before, 1)
	return func() {
		assert.Equal(a.T, before, runningSandboxes(a.Person))
		for _, session := range []string{"running", "suspended"} {
			printed := a.RunsInSession(session, `printf "$GREETING, "; cat file`)
			assert.Contains(a.T, printed, fmt.Sprintf("sealed for %[1]s, written by %[1]s", session))
		}
	}
}

// initsWithKey creates a runtime whose sandboxes can be suspended, and a key for it.
func initsWithKey(p actor.Person) actor.Agent {
	p.Does("kubectl sandbox init -n $NS --pool 0 --e2b --image $1 --apply", framework.BusyboxImage)
	a := p.WithToken()
	a.Token = p.Does(`eval "$(kubectl sandbox key create -n $NS my-agent 2>/dev/null)"; echo "$E2B_API_KEY"`)
	require.NotEmpty(p.T, a.Token, "kubectl sandbox key create has failed")
	return a
}

// createsWithVariable gives a session a sandbox that has the variable GREETING and a file.
func createsWithVariable(a actor.Agent, session string) *sandboxclient.Sandbox {
	sandbox, err := a.Caller(a.NS).Acquire(a.T.Context(), v1alpha1.SandboxAcquireSpec{
		AgentRuntime: "my-agent", SessionID: session, Handle: "shell/default",
		Settings: &v1alpha1.SandboxSettings{Variables: map[string]string{"GREETING": "sealed for " + session}},
	})
	require.NoError(a.T, err)
	a.RunsInSession(session, "printf 'written by "+session+"' >file")
	return sandbox
}
