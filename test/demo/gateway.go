package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// callGateway calls a tool as the runtime that usePlugin has created.
func callGateway(ctx context.Context, s *story, c *framework.Cluster) error {
	const (
		createToken = "create token my-agent-facade --audience=sandbox-gateway"
		call        = `{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "run_command", "arguments": {"command": "uname -s"}}}`
	)
	ip, err := c.InstalledGatewayIP(ctx)
	if err != nil {
		return err
	}
	url := "http://" + ip + ":8080/mcp/default/my-agent/demo"
	return s.ask(fmt.Sprintf("curl %s --oauth2-bearer $(kubectl %s) \\\n  --json '%s'", url, createToken, call), func() (string, error) {
		token, err := c.Kubectl(ctx, strings.Fields(createToken)...)
		if err != nil {
			return "", err
		}
		out, err := exec.CommandContext(ctx, "curl", "-sS", "--noproxy", "*", url, "--oauth2-bearer", strings.TrimSpace(token), "--json", call).CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("%w\n%s", err, out)
		}
		if !strings.Contains(string(out), "Linux") {
			return "", fmt.Errorf("the command did not run: %s", out)
		}
		return string(out), nil
	})
}
