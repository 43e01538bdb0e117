package plugin

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
)

func TestMCP_Attached_PrintsOneLine_AndServesUntilItsInputCloses(t *testing.T) {
	w := newWorld(t)
	stdin, program := io.Pipe()
	output, stdout := io.Pipe()
	var stderr strings.Builder
	f := &cli.Factory{Streams: genericiooptions.IOStreams{In: stdin, Out: stdout, ErrOut: &stderr}}
	c := &cluster.Client{Namespace: "agents", Config: &rest.Config{}, Actions: w}
	exited := make(chan int, 1)
	go func() {
		exited <- runLine(t.Context(), f, c, "mcp --listen 127.0.0.1:0 --attached")
		_ = stdout.Close()
	}()
	lines := bufio.NewScanner(output)
	waittest.Call(t, func() { lines.Scan() })
	var greeting struct{ URL, Token, Namespace string }
	require.NoError(t, json.Unmarshal(lines.Bytes(), &greeting))
	assert.Equal(t, "agents", greeting.Namespace)

	release := func(token string) (int, error) {
		request, err := http.NewRequest(http.MethodDelete, greeting.URL+"/mcp/agents/my-agent/s", nil)
		require.NoError(t, err)
		request.Header.Set("Authorization", "Bearer "+token)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return 0, err
		}
		return response.StatusCode, response.Body.Close()
	}
	status, err := release("another")
	require.NoError(t, err)
	assert.Equal(t, http.StatusUnauthorized, status)
	_, err = release(greeting.Token)
	require.NoError(t, err)
	assert.Equal(t, "release my-agent"+v1alpha1.AnyClaim, w.calls())

	require.NoError(t, program.Close())
	waittest.Call(t, func() { assert.False(t, lines.Scan(), "more output: %s", lines.Text()) })
	assert.Zero(t, <-exited)
	assert.Empty(t, stderr.String())
	_, err = release(greeting.Token)
	assert.Error(t, err)
}
