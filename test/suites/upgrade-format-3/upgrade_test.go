package upgradeformat3

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/upgrade"
)

// format3 is the commit of the release that stores this format.
const format3 = "c1ed730"

func TestUpgrade_FromFormat3_SandboxesKeysAndVariablesAreKept_AndItsClientsWork(t *testing.T) {
	p := upgrade.InstallsEarlier(t, format3)
	a := initsWithEarlierKey(p.In(t))
	createsWithVariable(a, "running")
	suspended := createsWithVariable(a, "suspended")
	require.NoError(t, suspended.Suspend(t.Context()))
	read := func(ctx context.Context) (*v1alpha1.Sandbox, error) {
		return a.SandboxOf(ctx, a.NS, suspended.UID)
	}
	atRest := func(s *v1alpha1.Sandbox) bool { return s != nil && s.AtRest() }
	framework.Eventually(t, framework.GoneTimeout, "the suspended Sandbox is at rest", read, atRest)
	before := upgrade.RunningSandboxes(a.Person)
	require.Len(t, before, 1)

	upgrade.UpgradesEverySort(p)
	assert.Equal(t, before, upgrade.RunningSandboxes(a.Person))
	for _, session := range []string{"running", "suspended"} {
		said := a.RunsInSession(session, `printf "$GREETING, "; cat file`)
		assert.Contains(t, said, fmt.Sprintf("sealed for %[1]s, written by %[1]s", session))
	}
}

// initsWithEarlierKey has the earlier plugin create a runtime whose sandboxes can be suspended, and a key for it.
func initsWithEarlierKey(p actor.Person) actor.Agent {
	p.Does("kubectl sandbox init -n $NS --e2b --image $1 --apply", framework.BusyboxImage)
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
