package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

// startTimeout allows for a machine that is busy with other suites.
const startTimeout = 10 * time.Minute

type tool struct {
	Name         string  `json:"name"`
	InputSchema  *schema `json:"inputSchema"`
	OutputSchema *schema `json:"outputSchema"`
}

// readTools starts the programs that serve tools, and reads the schemas that they list.
func readTools(ctx context.Context, root string) (promises, error) {
	if _, err := image.DebianFiles(ctx, image.Browser...); err != nil {
		return nil, err
	}
	out := promises{}
	for name, args := range map[string][]string{"sandbox-tools": {"serve"}, "sandbox-browser": {"-termination-log=/dev/null"}} {
		program, err := image.Built(ctx, root, "./cmd/"+name)
		if err != nil {
			return nil, err
		}
		tools, err := toolsOf(ctx, program, args)
		if err != nil {
			return nil, fmt.Errorf("listing the tools of %s: %w", name, err)
		}
		for _, t := range tools {
			out[name+" "+t.Name] = ""
			out.addSchema(name+" "+t.Name+".input", t.InputSchema, true)
			if t.OutputSchema != nil {
				out.addSchema(name+" "+t.Name+".output", t.OutputSchema, false)
			}
		}
	}
	return out, nil
}

func toolsOf(ctx context.Context, program string, args []string) (tools []tool, err error) {
	address, err := freeAddress()
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithTimeout(ctx, startTimeout)
	defer stop()
	var said strings.Builder
	cmd := exec.CommandContext(ctx, program, append(args, "-addr="+address)...)
	cmd.Stderr, cmd.WaitDelay = &said, 10*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	ended := make(chan error, 1)
	go func() {
		defer stop()
		ended <- cmd.Run()
	}()
	var last error
	err = wait.PollUntilContextCancel(ctx, 100*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		tools, last = listTools(ctx, "http://"+address+"/mcp")
		return last == nil, nil
	})
	stop()
	if exit := <-ended; err != nil {
		return nil, fmt.Errorf("%w; the program ended with: %w\n%s", last, exit, &said)
	}
	return tools, nil
}

func freeAddress() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return listener.Addr().String(), listener.Close()
}

func listTools(ctx context.Context, url string) ([]tool, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(`{"jsonrpc":"2.0","id":1,"method":"tools/list"}`))
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json, text/event-stream"}}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	message := string(body)
	if strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		_, message, _ = strings.Cut(message, "data: ")
	}
	var answer struct{ Result struct{ Tools []tool } }
	if json.Unmarshal([]byte(message), &answer) != nil || len(answer.Result.Tools) == 0 {
		return nil, fmt.Errorf("the answer lists no tools: %s: %.200s", response.Status, body)
	}
	return answer.Result.Tools, nil
}
