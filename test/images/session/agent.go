package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// agent needs nothing but the files of its pod, and HTTP.
func agent(ctx context.Context, _ []string) error {
	var session agentapi.Session
	about, aboutErr := os.ReadFile(filepath.Join(agentapi.SessionDir, agentapi.SessionFile))
	task, taskErr := os.ReadFile(filepath.Join(agentapi.SessionDir, agentapi.TaskFile))
	ca, caErr := os.ReadFile(filepath.Join(agentapi.IdentityDir, agentapi.CAFile))
	if err := errors.Join(aboutErr, taskErr, caErr, json.Unmarshal(about, &session)); err != nil {
		return err
	}
	fmt.Printf("working for %s: %s\n", session.User, task)
	for _, tool := range session.Tools {
		if err := postUntilAnswered(ctx, http.DefaultTransport, tool.URL, agentapi.SessionDir, task); err != nil {
			return err
		}
	}
	result := []byte(`{"result": "Succeeded", "message": "every tool has answered"}`)
	return postUntilAnswered(ctx, trusting(ca), os.Getenv(agentapi.APIVariable)+agentapi.ResultPath, agentapi.IdentityDir, result)
}

// postUntilAnswered sends the token of a directory, and prints the answer. A tool that was applied together with the session may start after the agent.
func postUntilAnswered(ctx context.Context, transport http.RoundTripper, url, tokenDir string, body []byte) error {
	for {
		answer, err := call(ctx, transport, http.MethodPost, url, filepath.Join(tokenDir, agentapi.TokenFile), body)
		if err == nil {
			fmt.Printf("%s", answer)
			return nil
		}
		fmt.Println("trying again:", err)
		select {
		case <-ctx.Done():
			return err
		case <-time.After(500 * time.Millisecond):
		}
	}
}
