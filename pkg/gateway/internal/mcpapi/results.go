package mcpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi/upstream"
)

const (
	ownMeta = "sandbox.omnia/"
	// MetaReason is the key in the _meta of a result that says why the sandbox did not answer. A sandbox cannot set it.
	MetaReason = ownMeta + "reason"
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

		// These are from the session that it came by.
		instructions string
		ofToolServer bool
	}
)

const resultComplete = "complete"

func parseResult(data json.RawMessage, from *upstream.Session) (*sandboxResult, error) {
	result := &sandboxResult{instructions: from.Instructions(), ofToolServer: from.IsToolServer()}
	if err := json.Unmarshal(data, result); err != nil {
		return nil, fmt.Errorf("its result is malformed: %w", err)
	}
	if result.ResultType != "" && result.ResultType != resultComplete {
		return nil, errors.New("it asks for input, which the gateway does not support")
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

func (r *toolResult) prependText(text string) {
	item, _ := json.Marshal(&mcp.TextContent{Text: text}) // Any text can be encoded.
	rest := bytes.TrimSpace(list(r.Content)[1:])
	if len(rest) > 1 {
		item = append(item, ',')
	}
	r.Content = slices.Concat([]byte("["), item, rest)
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
