package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

// toolResult has the fields of the tools' results that doctor reads.
type toolResult struct {
	ExitCode int    `json:"exit_code"`
	Stdout   string `json:"stdout"`
	Stderr   string `json:"stderr"`
	Content  string `json:"content"`
}

// transport leads to a sandbox's tools through the installed gateway. Without a working one, it runs its own as kubectl sandbox mcp does.
func (t *trial) transport(ctx context.Context, s *v1alpha1.Sandbox) (mcp.Transport, error) {
	if t.tunnel != nil {
		endpoint := strings.Join([]string{t.tunnel.url, "mcp", t.namespace, ownName, s.Spec.Sandbox, s.Spec.Sandbox}, "/")
		return &mcp.StreamableClientTransport{Endpoint: endpoint, HTTPClient: t.tunnel.client, DisableStandaloneSSE: true}, nil
	}
	reach, err := core.ByProxy(t.REST)
	if err != nil {
		return nil, err
	}
	local := gateway.New(core.Config{API: t.Actions, Reach: reach, Wait: gateway.DefaultWait, Clock: clock.RealClock{}})
	near, far := mcp.NewInMemoryTransports()
	go func() {
		defer local.Close()
		// The client's call reports a failure, and the end of its session ends this one.
		_ = local.Serve(ctx, far, core.Route{Namespace: t.namespace, Runtime: ownName, Session: s.Spec.Sandbox, Sandbox: s.Spec.Sandbox})
	}()
	return near, nil
}

func (t *trial) call(ctx context.Context, s *v1alpha1.Sandbox, tool string, arguments fields) (out toolResult, _ error) {
	transport, err := t.transport(ctx, s)
	if err != nil {
		return out, err
	}
	session, err := mcp.NewClient(&mcp.Implementation{Name: ownName, Version: version.Version}, nil).Connect(ctx, transport, nil)
	if err != nil {
		return out, fmt.Errorf("connecting to the sandbox's tools: %w", err)
	}
	defer func() { _ = session.Close() }()
	result, err := session.CallTool(ctx, &mcp.CallToolParams{Name: tool, Arguments: arguments})
	if err != nil {
		return out, fmt.Errorf("%s: %w", tool, err)
	}
	if result.IsError {
		return out, fmt.Errorf("%s: %s", tool, textOf(result))
	}
	encoded, err := json.Marshal(result.StructuredContent)
	if err == nil {
		err = json.Unmarshal(encoded, &out)
	}
	return out, err
}

func textOf(result *mcp.CallToolResult) string {
	var texts []string
	for _, content := range result.Content {
		if text, ok := content.(*mcp.TextContent); ok {
			texts = append(texts, text.Text)
		}
	}
	return strings.Join(texts, " ")
}

// runTools runs sandbox-tools, the one program that every image with the tool server has.
func (t *trial) runTools(ctx context.Context, s *v1alpha1.Sandbox, args ...string) (toolResult, error) {
	return t.call(ctx, s, "run_command", fields{"args": append([]string{v1alpha1.ToolsProgram}, args...)})
}

// reach runs sandbox-tools reach. It returns why the target was not reached, or "" if it was.
func (t *trial) reach(ctx context.Context, s *v1alpha1.Sandbox, flag string) (failure string, _ error) {
	result, err := t.runTools(ctx, s, "reach", flag)
	switch {
	case err != nil, result.ExitCode == 0:
		return "", err
	case result.ExitCode == 1 && result.Stderr != "":
		return strings.TrimPrefix(strings.TrimSpace(result.Stderr), "sandbox-tools: "), nil
	}
	return "", fmt.Errorf("sandbox-tools reach ended with exit code %d", result.ExitCode)
}
