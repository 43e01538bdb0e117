package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/upstream"
)

const (
	ownMeta = "sandbox.omnia/"
	// MetaReason is the key in the _meta of a result that says why the sandbox did not answer. A sandbox cannot set it.
	MetaReason = ownMeta + "reason"
	// NewSandbox is added to the result of a tool call for which a sandbox was created.
	NewSandbox = "This is a new sandbox: files and processes of an earlier one are gone."
	// newSandboxWithMount takes its place if the sandbox's files outlive it.
	newSandboxWithMount = "This is a new sandbox: processes of an earlier one are gone, and so are its files outside of the workspace."
)

// The results leave encoded what a sandbox sent. Decoded, it could take fifty times the memory, and long numbers would lose digits.
type (
	toolResult struct {
		mcp.ResultBase
		ResultType        string          `json:"resultType"`
		Content           json.RawMessage `json:"content"`
		StructuredContent json.RawMessage `json:"structuredContent,omitempty"`
		IsError           bool            `json:"isError,omitempty"`
	}
	toolList struct {
		mcp.ResultBase
		mcp.Cacheable
		ResultType string          `json:"resultType"`
		Tools      json.RawMessage `json:"tools"`
		NextCursor string          `json:"nextCursor,omitempty"`
	}
	// sandboxResult is either of them as a sandbox sends it.
	sandboxResult struct {
		Meta                              sandboxMeta `json:"_meta"`
		ResultType, NextCursor            string
		Content, StructuredContent, Tools json.RawMessage
		IsError                           bool
	}
)

const resultComplete = "complete"

func parseResult(data json.RawMessage) (*sandboxResult, error) {
	result := &sandboxResult{}
	if err := json.Unmarshal(data, result); err != nil {
		return nil, fmt.Errorf("its result is malformed: %w", err)
	}
	if result.ResultType != "" && result.ResultType != resultComplete {
		return nil, errors.New("it asks for input, and the gateway passes on no questions")
	}
	return result, nil
}

// list returns a JSON array, and an empty one in place of anything else.
func list(data json.RawMessage) json.RawMessage {
	if !bytes.HasPrefix(data, []byte("[")) {
		return json.RawMessage("[]")
	}
	return data
}

func (r *toolResult) addText(text string) {
	item, _ := json.Marshal(&mcp.TextContent{Text: text}) // Any text can be encoded.
	open := bytes.TrimSpace(bytes.TrimSuffix(list(r.Content), []byte("]")))
	if len(open) > 1 {
		open = append(open, ',')
	}
	r.Content = append(append(open, item...), ']')
}

// sandboxMeta is a sandbox's _meta without what only the gateway may say. One that is too large to be decoded is left out.
type sandboxMeta mcp.Meta

func (m *sandboxMeta) UnmarshalJSON(data []byte) error {
	if len(data) > upstream.SmallMessage {
		return nil
	}
	var all map[string]json.RawMessage
	err := json.Unmarshal(data, &all)
	*m = sandboxMeta{}
	for key, value := range all {
		if !strings.HasPrefix(key, ownMeta) && !strings.HasPrefix(key, "io.modelcontextprotocol/") {
			(*m)[key] = value
		}
	}
	return err
}

// progress tells a caller first what its sandbox waits for, and then what the tool reports.
type progress struct {
	send  func(*mcp.ProgressNotificationParams)
	waits float64 // how often it was told to wait. The tool's figures go on from there, because they must grow
}

// progressOf is nil if the caller gave no progress token. ctx must be the one that the SDK gave.
func progressOf(ctx context.Context, session *mcp.ServerSession, token any) *progress {
	if token == nil {
		return nil
	}
	return &progress{send: func(params *mcp.ProgressNotificationParams) {
		params.ProgressToken = token
		_ = session.NotifyProgress(ctx, params) // It fails only if the caller has gone, which cancels the call.
	}}
}

func (p *progress) waiting(message string) {
	if p != nil {
		p.send(&mcp.ProgressNotificationParams{Progress: p.waits, Message: message})
		p.waits++
	}
}

func (p *progress) passOn(params json.RawMessage) {
	var told struct {
		Meta            sandboxMeta `json:"_meta"`
		Message         string
		Progress, Total float64
	}
	if json.Unmarshal(params, &told) != nil {
		return
	}
	if told.Total > 0 {
		told.Total += p.waits
	}
	p.send(&mcp.ProgressNotificationParams{Meta: mcp.Meta(told.Meta), Message: told.Message, Progress: p.waits + told.Progress, Total: told.Total})
}
