package e2e

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestSuspendIdle_IdleOvernight_AnswersTheNextToolCallWithItsFiles(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	require.NoError(t, shared.cluster.LoadToolImages(ctx))
	w := newStorageWorld(t, storage{targetPath: "projects/site", class: func(c *framework.ClassWrapper) { c.SuspendIdle().With(framework.WithToolServer) }})
	gateway, stop, err := w.StartGateway(ctx)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, stop()) })
	// Both calls go to one replica, which still has its session with the first pod.
	from, err := framework.NetworkOf(&gateway.Replicas[0], framework.GatewayName)
	require.NoError(t, err)
	url := "http://127.0.0.1:8080/mcp/" + w.namespace + "/" + runtimeName + "/s"
	token, err := w.GatewayToken(ctx, w.namespace, facade)
	require.NoError(t, err)
	agent := framework.ToolCaller{Client: &http.Client{Transport: &http.Transport{DialContext: from.Dial}}, Token: token}

	said, err := agent.Run(ctx, url, "echo yesterday > notes")
	require.NoError(t, err)
	assert.Contains(t, said, "This is a new sandbox")
	claim := w.bound("s")
	require.NoError(t, w.IdleOvernight(ctx, w.namespace, claim.Name))
	pods, err := w.PodsOf(ctx, w.namespace, claim.UID)
	require.NoError(t, err)
	assert.Empty(t, pods)
	assert.Equal(t, texts{"notes": "yesterday\n"}, w.read("projects/site"), "its work was promoted")
	require.NoError(t, w.volume.Write("projects/site", texts{"notes": "a new copy would have this"}))

	said, err = agent.Run(ctx, url, "cat notes")
	require.NoError(t, err)
	assert.Contains(t, said, "yesterday")
	assert.NotContains(t, said, "This is a new sandbox")
}
